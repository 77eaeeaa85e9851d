/** Ends the wait for a restore without one (protocol.md, "Rebuild"). */
import { Injectable } from '@nestjs/common';
import { Rebuild } from '../../cluster/records/rebuild.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { START_EMPTY_PATH } from '../../protocol/rebuild.js';

@Injectable()
export class RebuildEndpoints {
  constructor(private readonly rebuild: Rebuild) {}

  @CoreRoute('POST', START_EMPTY_PATH, {
    scope: 'restore',
    audit: 'cluster.start-empty',
    doc: { summary: 'Start the application of a cluster that awaits a restore, without a backup' },
  })
  startEmpty({ signal }: CoreRequest): Promise<void> {
    return this.rebuild.startEmpty(signal);
  }
}
