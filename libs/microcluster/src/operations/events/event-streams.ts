/** The streams of events that this daemon serves: how many, how they stay alive, and how they end. */
import { clearTimeout, setTimeout } from '@microcluster/dqlite/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { streamedEventSchema, type StreamedEvent } from '../../protocol/cluster-events.js';
import { encodeBody } from '../../protocol/parse-body.js';
import type { EventLog, StreamItem } from './event-log.js';

/** So many clients may follow at once. */
const MAX_STREAMS = 256;
/** A quiet stream says this often that it is alive, milliseconds. */
export const KEEP_ALIVE_MS = 15_000;
/** A client that takes nothing for this long is cut, milliseconds. */
const STALL_TIMEOUT_MS = 30_000;

/** The way to one client. */
export interface EventSink {
  /** Sends; resolves once there is room for more, which is what makes a slow client wait. */
  send(item: StreamItem): Promise<void>;
  /** Ends in good order. */
  end(): void;
  /** Ends at once. */
  destroy(): void;
}

/** An event as JSON on one line: what a sink sends. */
export function serializeEvent(event: StreamedEvent): string {
  return encodeBody(streamedEventSchema, event);
}

/** Limits, for tests. */
export interface EventStreamLimits {
  readonly maxStreams?: number;
  readonly keepAliveMs?: number;
  readonly stallTimeoutMs?: number;
}

/** Moves events from the log to clients, each at its own pace. */
export class EventStreams {
  private count = 0;
  private readonly limits: Required<EventStreamLimits>;

  constructor(
    private readonly log: EventLog,
    limits: EventStreamLimits = {},
    /** Aborts when the daemon begins to stop; its streams end then, before any listener closes. */
    private readonly stopping?: AbortSignal,
  ) {
    this.limits = {
      maxStreams: MAX_STREAMS,
      keepAliveMs: KEEP_ALIVE_MS,
      stallTimeoutMs: STALL_TIMEOUT_MS,
      ...limits,
    };
  }

  /** @throws MicroclusterError `TOO_MANY_EVENT_STREAMS` when no further client can be served */
  requireCapacity(): void {
    const { maxStreams } = this.limits;
    if (this.count >= maxStreams) {
      throw new MicroclusterError('TOO_MANY_EVENT_STREAMS', { limit: maxStreams });
    }
  }

  /**
   * Sends to one client, from this moment on, until the signal aborts, the daemon stops or the client is cut.
   *
   * @param after id of the last event that the client has
   * @param leaving aborts when the client has gone or its listener closes
   */
  async serve(
    after: string | undefined,
    disconnected: AbortSignal,
    sink: EventSink,
  ): Promise<void> {
    const signal = AbortSignal.any([disconnected, ...(this.stopping ? [this.stopping] : [])]);
    const idleMs = this.limits.keepAliveMs;
    this.count += 1;
    try {
      for await (const item of this.log.follow({ after, idleMs, signal })) {
        await this.waitForDrain(sink.send(item), signal);
      }
      sink.end();
    } catch {
      // Too slow, stalled, or gone: its connection is all that there is to end.
      sink.destroy();
    } finally {
      this.count -= 1;
    }
  }

  /** Waits for room, but not for ever. */
  private waitForDrain(sent: Promise<void>, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (failure?: unknown) => {
        clearTimeout(timer);
        signal.removeEventListener('abort', end);
        if (failure === undefined) resolve();
        else reject(failure);
      };
      const end = () => settle();
      const timer = setTimeout(
        () => settle(new MicroclusterError('EVENTS_TOO_SLOW', {})),
        this.limits.stallTimeoutMs,
      );
      signal.addEventListener('abort', end, { once: true });
      sent.then(end, settle);
    });
  }
}
