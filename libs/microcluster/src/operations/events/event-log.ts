/** A numbered buffer of this process's recent events. Each subscriber reads it at its own pace. */
import { randomBytes } from 'node:crypto';
import { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { clearTimeout, currentDate, setTimeout } from '@microcluster/dqlite/internal/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ClusterEvent, StreamedEvent } from '../../protocol/cluster-events.js';

/** The number of events retained for clients that reconnect. */
export const EVENT_CAPACITY = 1_000;

type WithoutId<Event> = Event extends ClusterEvent ? Omit<Event, 'id'> : never;

/** An event before the log assigns its ID. */
export type EventDraft = WithoutId<ClusterEvent>;

export interface FollowOptions {
  /** Resume after the event with this ID. Default: only new events. */
  readonly after?: string | undefined;
  /** Yield `idle` after this long without an event. */
  readonly idleMs: number;
  /** Ends the sequence. */
  readonly signal: AbortSignal;
}

/** An event, a `gap` notice (only as the first item), or `idle`, which prompts a keep-alive. */
export type StreamItem = StreamedEvent | 'idle';

/**
 * A ring buffer. A subscriber costs only its position, however slow it is. IDs start with a random per-process prefix,
 * so an ID from before a restart is never mistaken for a current one.
 */
export class EventLog {
  private readonly epoch = randomBytes(4).toString('hex');
  private events: ClusterEvent[] = [];
  /** The sequence number of the oldest retained event. */
  private first = 1;
  private readonly followers = new Set<() => void>();
  private readonly listeners = new Set<(event: ClusterEvent) => void>();

  constructor(private readonly capacity: number = EVENT_CAPACITY) {}

  /** Assigns an ID to the event and notifies all subscribers. */
  append(draft: EventDraft): ClusterEvent {
    const event: ClusterEvent = { ...draft, id: `${this.epoch}-${this.next}` };
    this.events.push(event);
    if (this.events.length > this.capacity) {
      this.events.shift();
      this.first += 1;
    }
    for (const wake of this.followers) wake();
    for (const listener of this.listeners) listener(event);
    return event;
  }

  /** The events in the buffer, oldest first. */
  get retained(): readonly ClusterEvent[] {
    return this.events;
  }

  /** Calls `listener` with each event. @returns a function that unsubscribes */
  onEvent(listener: (event: ClusterEvent) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /**
   * Yields events from a position until the signal aborts. The position is fixed when this method is called.
   *
   * If `after` is unknown or no longer retained, yields a `gap` and then all retained events.
   *
   * @throws MicroclusterError `EVENTS_TOO_SLOW` if the buffer drops an event that the subscriber has not read
   */
  follow(options: FollowOptions): AsyncGenerator<StreamItem, void, void> {
    const { after } = options;
    const requested = after === undefined ? this.next : this.positionAfter(after);
    return this.iterate(
      requested ?? this.first,
      requested === undefined ? after : undefined,
      options,
    );
  }

  private async *iterate(
    start: number,
    lost: string | undefined,
    { idleMs, signal }: FollowOptions,
  ): AsyncGenerator<StreamItem, void, void> {
    if (lost !== undefined) yield { type: 'gap', time: currentDate(), after: lost };
    for (let position = start; !signal.aborted;) {
      if (position < this.first) throw new MicroclusterError('EVENTS_TOO_SLOW', {});
      const event = this.events[position - this.first];
      if (event !== undefined) {
        position += 1;
        yield event;
      } else if (!(await this.waitForEvent(idleMs, signal)) && !signal.aborted) {
        yield 'idle';
      }
    }
  }

  /** The sequence number of the next event. */
  private get next(): number {
    return this.first + this.events.length;
  }

  /** Returns `undefined` if the ID is unknown, or if the events after it are no longer retained. */
  private positionAfter(id: string): number | undefined {
    const [epoch, number] = id.split('-', 2);
    const position = Number(number) + 1;
    const isKnown = epoch === this.epoch && Number.isSafeInteger(position);
    return isKnown && position >= this.first && position <= this.next ? position : undefined;
  }

  /** Resolves with `true` when an event is appended, or with `false` on timeout or abort. */
  private waitForEvent(timeoutMs: number, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const settle = (happened: boolean) => {
        clearTimeout(timer);
        this.followers.delete(wake);
        removeAbortHandler(signal, end);
        resolve(happened);
      };
      const wake = () => settle(true);
      const end = () => settle(false);
      const timer = setTimeout(end, timeoutMs).unref();
      this.followers.add(wake);
      addAbortHandler(signal, end);
    });
  }
}
