/** Reports what a dry run is doing, which can take minutes. */
import { clearInterval, performance, setInterval } from '@microcluster/dqlite/internal/timers';
import type { ContentsRecord } from '../../copy/contents.js';

const INTERVAL_MS = 5_000;

export interface DryRunStatus {
  /** Such as `Copying the data`. */
  readonly step: string;
  /** How many rows the step has copied. */
  readonly rows?: number;
  /** Since the start of the dry run. */
  readonly seconds: number;
}

/** Reports each step when it begins, and then at intervals until it is stopped. */
export class DryRunProgress {
  private readonly began = performance.now();
  private readonly timer = setInterval(() => this.send(), INTERVAL_MS).unref();
  private current: { readonly step: string; rows?: number } | undefined;

  constructor(private readonly report: (status: DryRunStatus) => void) {}

  begin(step: string): void {
    if (step === this.current?.step) return;
    this.current = { step };
    this.timer.refresh();
    this.send();
  }

  /** Passes the records on, as the step that copies the data. */
  async *copying(records: AsyncIterable<ContentsRecord>): AsyncGenerator<ContentsRecord> {
    const step = 'Copying the data';
    this.begin(step);
    let rows = 0;
    for await (const record of records) {
      yield record;
      if ('rows' in record) this.current = { step, rows: (rows += record.rows.length) };
    }
  }

  stop(): void {
    clearInterval(this.timer);
  }

  private send(): void {
    const seconds = Math.round((performance.now() - this.began) / 1_000);
    if (this.current !== undefined) this.report({ ...this.current, seconds });
  }
}
