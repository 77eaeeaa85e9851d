/** Logs every dropped message, in summaries, so that a member that is down does not flood the log. */
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import type { EventLogger } from '../../errors/log-events.js';

const INTERVAL_MS = 60_000;
const MAX_TOPICS = 5;

/** `not-ready` means that this member is starting or has shut down. */
export type DropReason = 'queue-full' | 'unreachable' | 'unknown-member' | 'not-ready';

/** The drops that have not been logged yet. */
interface Summary {
  readonly member: string;
  readonly reason: DropReason;
  readonly topics: Set<string>;
  count: number;
  timer?: NodeJS.Timeout;
}

export class DropLog {
  private readonly summaries = new Map<string, Summary>();

  constructor(private readonly logger: Pick<EventLogger, 'warn'>) {}

  /** The first drops for a member and reason are logged right after this turn, and later ones once per interval. */
  add(member: string, reason: DropReason, topic: string): void {
    const key = `${reason} ${member}`;
    let summary = this.summaries.get(key);
    if (summary === undefined) {
      summary = { member, reason, topics: new Set(), count: 0 };
      this.summaries.set(key, summary);
      this.schedule(key, summary, 0);
    }
    summary.count += 1;
    if (summary.topics.size < MAX_TOPICS) summary.topics.add(topic);
  }

  /** Logs the remaining drops, and stops the timers. */
  flush(): void {
    for (const summary of this.summaries.values()) {
      clearTimeout(summary.timer);
      if (summary.count > 0) this.write(summary);
    }
    this.summaries.clear();
  }

  private schedule(key: string, summary: Summary, delayMs: number): void {
    summary.timer = setTimeout(() => {
      if (summary.count === 0) this.summaries.delete(key);
      else {
        this.write(summary);
        this.schedule(key, summary, INTERVAL_MS);
      }
    }, delayMs).unref();
  }

  private write(summary: Summary): void {
    const { member, reason, count } = summary;
    const topics = [...summary.topics].join(', ');
    summary.count = 0;
    summary.topics.clear();
    this.logger.warn({ event: 'cluster-messages-dropped', member, reason, count, topics });
  }
}
