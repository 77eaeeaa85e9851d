/** Counts an event that repeats, so that it does not flood the log. */
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';

/** Logs the events since the previous line. */
type WriteSummary = (count: number) => void;

interface Summary {
  count: number;
  write: WriteSummary;
  timer?: NodeJS.Timeout;
}

export class LogSummaries {
  private readonly summaries = new Map<string, Summary>();

  /** @param intervalMs how often an event that keeps repeating is logged */
  constructor(private readonly intervalMs: number) {}

  /** Whether such an event has occurred recently, so that the next one belongs to a summary. */
  has(key: string): boolean {
    return this.summaries.has(key);
  }

  /** Counts an event. The first ones of a kind are logged right after this turn, and later ones once per interval. */
  add(key: string, write: WriteSummary): void {
    const summary = this.summaries.get(key) ?? this.open(key, write, 0);
    summary.count += 1;
    summary.write = write;
  }

  /** Makes the following events of a kind belong to a summary. Call it after you have logged the first in full. */
  begin(key: string): void {
    this.open(key, () => undefined, this.intervalMs);
  }

  /** Logs the remaining events, and stops the timers. */
  flush(): void {
    for (const { timer, count, write } of this.summaries.values()) {
      clearTimeout(timer);
      if (count > 0) write(count);
    }
    this.summaries.clear();
  }

  private open(key: string, write: WriteSummary, delayMs: number): Summary {
    const summary: Summary = { count: 0, write };
    const report = (): void => {
      const { count } = summary;
      if (count === 0) return void this.summaries.delete(key);
      summary.count = 0;
      summary.timer = setTimeout(report, this.intervalMs).unref();
      return summary.write(count);
    };
    summary.timer = setTimeout(report, delayMs).unref();
    this.summaries.set(key, summary);
    return summary;
  }
}
