/** Cluster events for an application's providers. */
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { LoggerService } from '@nestjs/common';
import { filter, Observable, Subject } from 'rxjs';
import { z } from 'zod';
import type { ClusterBus } from '../../cluster/bus/cluster-bus.js';
import type { EventLogger } from '../../errors/log-events.js';
import {
  announcementSchema,
  featureEventSchema,
  type ClusterEvent,
  type ClusterEventOf,
  type ClusterEventType,
} from '../../protocol/cluster-events.js';
import type { EventDraft, EventLog } from './event-log.js';

const TOPIC = 'microcluster.event';
/** Each member retains 1,000 events. */
const MAX_EVENT_BYTES = 16 * 1024;

const publishedSchema = featureEventSchema.pick({
  feature: true,
  name: true,
  message: true,
  data: true,
});

/**
 * The types of the framework's own events, by `feature` and `name`. They travel like a library's, so that a member whose
 * release lacks a type still reports its events.
 */
const OWN_TYPES = new Map<string, ClusterEventType>([
  ['database repaired', 'database-repaired'],
  ['backups backup-failed', 'backup-failed'],
  ['backups backup-recovered', 'backup-recovered'],
]);

/** An event that a library publishes. */
export type FeatureEvent = Pick<ClusterEventOf<'feature'>, 'feature' | 'name' | 'message'> &
  Partial<Pick<ClusterEventOf<'feature'>, 'data'>>;

/** Called with each event. If it throws or rejects, the error is logged. */
export type ClusterEventListener<Type extends ClusterEventType> = (
  event: ClusterEventOf<Type>,
) => unknown;

/**
 * The cluster events that this member observes. Each member observes them independently. Injectable anywhere in an
 * application that imports `MicroclusterModule`.
 *
 * @example
 * constructor(events: ClusterEvents) {
 *   events.on('leader-changed', ({ to }) => console.log(`${to} is the leader`));
 * }
 */
export class ClusterEvents {
  private readonly subject = new Subject<ClusterEvent>();

  /**
   * Emits every event after the subscription, without replaying earlier ones. Completes when the application shuts
   * down. As usual in RxJS, an error thrown by a subscriber becomes an uncaught exception.
   */
  readonly stream: Observable<ClusterEvent> = new Observable((subscriber) =>
    this.subject.subscribe({
      next: (event) => inRootContext(() => subscriber.next(event)),
      complete: () => inRootContext(() => subscriber.complete()),
    }),
  );
  private readonly logger: Pick<EventLogger, 'error'>;

  constructor(
    log: EventLog,
    logger: Pick<LoggerService, 'error'>,
    private readonly bus?: Pick<ClusterBus, 'emit' | 'on'>,
  ) {
    this.logger = logger;
    bus?.on(TOPIC, (event, { from }) => void log.append(receivedEvent(event, from)));
    log.onEvent((event) => {
      this.subject.next(event);
    });
  }

  /** Like {@link stream}, but only for the given event types. */
  of<Type extends ClusterEventType>(...types: readonly Type[]): Observable<ClusterEventOf<Type>> {
    return this.stream.pipe(
      filter((event): event is ClusterEventOf<Type> => types.some((type) => type === event.type)),
    );
  }

  /**
   * Calls `listener` with each event of one type.
   *
   * @returns a function that unsubscribes
   */
  on<Type extends ClusterEventType>(type: Type, listener: ClusterEventListener<Type>): () => void {
    const subscription = this.of(type).subscribe((event) => {
      void this.call(listener, event);
    });
    return () => {
      subscription.unsubscribe();
    };
  }

  /**
   * Adds an event of the type `feature` to the streams of all reachable members, including `microctl events`.
   *
   * @throws TypeError if the event is invalid or larger than 16 KiB
   */
  publish({ data = {}, ...rest }: FeatureEvent): void {
    const result = publishedSchema.safeParse({ ...rest, data });
    if (!result.success) throw new TypeError(`Invalid event: ${z.prettifyError(result.error)}`);
    if (Buffer.byteLength(JSON.stringify(result.data)) > MAX_EVENT_BYTES) {
      throw new TypeError(`The event is larger than ${MAX_EVENT_BYTES} bytes; publish less data`);
    }
    this.bus?.emit(TOPIC, result.data);
  }

  /** Completes the streams. @internal */
  complete(): void {
    this.subject.complete();
  }

  private async call<Type extends ClusterEventType>(
    listener: ClusterEventListener<Type>,
    event: ClusterEventOf<Type>,
  ): Promise<void> {
    try {
      await listener(event);
    } catch (error) {
      this.logger.error({ event: 'cluster-event-listener-failed', type: event.type, error });
    }
  }
}

function receivedEvent(payload: unknown, member: string): EventDraft {
  const published = publishedSchema.parse(payload);
  const { feature, name, message, data } = published;
  const type = OWN_TYPES.get(`${feature} ${name}`);
  const own = type && announcementSchema.safeParse({ ...data, type, message }).data;
  return { ...(own ?? { ...published, type: 'feature' }), time: currentDate(), member };
}
