/** Logs every dropped message, in summaries, so that a member that is down does not flood the log. */
import type { EventLogger } from '../../errors/log-events.js';
import { LogSummaries } from '../../logging/log-summaries.js';

const INTERVAL_MS = 60_000;
const MAX_TOPICS = 5;

/** `not-ready` means that this member is starting or has shut down. */
export type DropReason = 'queue-full' | 'unreachable' | 'unknown-member' | 'not-ready';

export class DropLog {
  private readonly summaries = new LogSummaries(INTERVAL_MS);
  /** The topics of the drops that have not been logged yet. */
  private readonly topics = new Map<string, Set<string>>();

  constructor(private readonly logger: Pick<EventLogger, 'warn'>) {}

  /** The first drops for a member and reason are logged right after this turn, and later ones once per interval. */
  add(member: string, reason: DropReason, topic: string): void {
    const key = `${reason} ${member}`;
    const known = this.topics.get(key) ?? new Set();
    if (known.size < MAX_TOPICS) this.topics.set(key, known.add(topic));
    this.summaries.add(key, (count) => {
      this.topics.delete(key);
      const topics = [...known].join(', ');
      this.logger.warn({ event: 'cluster-messages-dropped', member, reason, count, topics });
    });
  }

  /** Logs the remaining drops, and stops the timers. */
  flush(): void {
    this.summaries.flush();
  }
}
