/** Serves event streams to clients, with a connection limit, keep-alives and backpressure. */
import { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { streamedEventSchema, type StreamedEvent } from '../../protocol/cluster-events.js';
import { encodeBody } from '../../protocol/parse-body.js';
import type { EventLog, StreamItem } from './event-log.js';

const LIMITS = {
  /** The maximum number of concurrent streams. */
  maxStreams: 256,
  /** The keep-alive interval of an idle stream. */
  keepAliveMs: 15_000,
  /** A client that reads nothing for this long is disconnected. */
  stallTimeoutMs: 30_000,
};

/** The connection to one client. */
export interface EventSink {
  /** Sends an item. Resolves when the connection can accept more, which provides backpressure. */
  send(item: StreamItem): Promise<void>;
  /** Closes the connection gracefully. */
  end(): void;
  /** Closes the connection immediately. */
  destroy(): void;
}

/** Serializes an event as one line of JSON. */
export function serializeEvent(event: StreamedEvent): string {
  return encodeBody(streamedEventSchema, event);
}

/** Overrides for tests. */
export type EventStreamLimits = Partial<typeof LIMITS>;

/** Streams events from the log to each client at that client's pace. */
export class EventStreams {
  private count = 0;
  private readonly limits: Required<EventStreamLimits>;

  constructor(
    private readonly log: EventLog,
    limits: EventStreamLimits = {},
    /** Aborts when the daemon starts to shut down, so that streams end before any listener closes. */
    private readonly stopping?: AbortSignal,
  ) {
    this.limits = { ...LIMITS, ...limits };
  }

  /** @throws MicroclusterError `TOO_MANY_EVENT_STREAMS` if the stream limit is reached */
  requireCapacity(): void {
    const { maxStreams } = this.limits;
    if (this.count >= maxStreams) {
      throw new MicroclusterError('TOO_MANY_EVENT_STREAMS', { limit: maxStreams });
    }
  }

  /**
   * Streams events to one client until it disconnects, it falls too far behind, or the daemon shuts down.
   *
   * @param after the ID of the last event that the client received
   * @param disconnected aborts when the client disconnects or its listener closes
   */
  async serve(
    after: string | undefined,
    disconnected: AbortSignal,
    sink: EventSink,
  ): Promise<void> {
    const signal = anySignal(disconnected, this.stopping);
    const idleMs = this.limits.keepAliveMs;
    this.count += 1;
    try {
      for await (const item of this.log.follow({ after, idleMs, signal })) {
        await this.waitForDrain(sink.send(item), signal);
      }
      sink.end();
    } catch {
      // Close the connection of a client that is too slow, stalled or disconnected. Nothing else needs cleaning up.
      sink.destroy();
    } finally {
      this.count -= 1;
    }
  }

  /** Waits for `sent`, and rejects after the stall timeout. */
  private waitForDrain(sent: Promise<void>, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (failure?: unknown) => {
        clearTimeout(timer);
        removeAbortHandler(signal, end);
        if (failure === undefined) resolve();
        else reject(failure);
      };
      const end = () => settle();
      const timer = setTimeout(
        () => settle(new MicroclusterError('EVENTS_TOO_SLOW', {})),
        this.limits.stallTimeoutMs,
      );
      addAbortHandler(signal, end);
      sent.then(end, settle);
    });
  }
}
