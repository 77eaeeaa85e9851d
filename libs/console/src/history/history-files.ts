/** Stores the buffer in one file per hour, so that a save rewrites only the hours that have changed. */
import { LocalFiles } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { batchSchema, type Batch, type HistoryBuffer } from './history-buffer.js';
import { hourOf } from './sample-log.js';

/** A day, and the current hour. Each new hour replaces the oldest file. */
const FILES = 25;

@Injectable()
export class HistoryFiles {
  constructor(private readonly files: LocalFiles) {}

  /** Skips a file that cannot be read. Its hour is then a gap. */
  async load(): Promise<Batch[]> {
    const batches = Array.from({ length: FILES }, async (_, index) => {
      try {
        const text = await this.files.read(fileName(index));
        return text === undefined ? [] : [batchSchema.parse(JSON.parse(text))];
      } catch {
        return [];
      }
    });
    return (await Promise.all(batches)).flat();
  }

  /** If a write fails, the next call retries it. */
  async save(buffer: HistoryBuffer): Promise<void> {
    const { changedHours } = buffer;
    const current = hourOf(buffer.advance());
    for (const hour of Array.from(changedHours)) {
      changedHours.delete(hour);
      if (hour > current || hour <= current - FILES) continue;
      try {
        await this.files.write(fileName(hour), JSON.stringify(buffer.batchOfHour(hour)));
      } catch (error) {
        changedHours.add(hour);
        throw error;
      }
    }
  }
}

function fileName(hour: number): string {
  return `console-history-${hour % FILES}.json`;
}
