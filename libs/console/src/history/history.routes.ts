/** The routes of the history: one for the console's charts, and one for the other members. */
import {
  ManagementRoute,
  MemberRoute,
  type ManagementRequest,
  type MemberRequest,
} from '@microcluster/nest';
import { BadRequestException, Injectable } from '@nestjs/common';
import type { Batch } from './history-buffer.js';
import { HistoryRecorder } from './history-recorder.js';
import type { History, HistoryRange } from './history.types.js';
import { RANGES } from './merge-history.js';
import { parseSamplesQuery, SAMPLES_ROUTE } from './sample-exchange.js';

@Injectable()
export class HistoryRoutes {
  constructor(private readonly recorder: HistoryRecorder) {}

  @ManagementRoute('GET', 'console/history', { scope: 'status', needsDatabase: false })
  history({ query }: ManagementRequest): History {
    const range = query.get('range') ?? '1h';
    if (!isRange(range)) {
      throw new BadRequestException(`The range must be one of ${Object.keys(RANGES).join(', ')}`);
    }
    return this.recorder.history(range);
  }

  @MemberRoute('GET', SAMPLES_ROUTE)
  samples({ query, member }: MemberRequest): Batch {
    return this.recorder.samples(parseSamplesQuery(query), member);
  }
}

function isRange(text: string): text is HistoryRange {
  return Object.hasOwn(RANGES, text);
}
