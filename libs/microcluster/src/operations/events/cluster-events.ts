/** Cluster events for an application's providers. */
import type { LoggerService } from '@nestjs/common';
import { filter, Observable, Subject } from 'rxjs';
import type {
  ClusterEvent,
  ClusterEventOf,
  ClusterEventType,
} from '../../protocol/cluster-events.js';
import type { EventLog } from './event-log.js';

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
 *   events.on('leader-changed', ({ to }) => this.logger.log(`${to} is the leader`));
 * }
 */
export class ClusterEvents {
  private readonly subject = new Subject<ClusterEvent>();

  /**
   * Emits every event after the subscription, without replaying earlier ones. Completes when the application shuts
   * down. As usual in RxJS, an error thrown by a subscriber becomes an uncaught exception.
   */
  readonly stream: Observable<ClusterEvent> = this.subject.asObservable();

  constructor(
    log: EventLog,
    private readonly logger: Pick<LoggerService, 'error'>,
  ) {
    log.onEvent((event) => {
      this.subject.next(event);
    });
  }

  /** Like {@link stream}, but only for the given event types. */
  of<Type extends ClusterEventType>(...types: readonly Type[]): Observable<ClusterEventOf<Type>> {
    return this.stream.pipe(
      filter((event): event is ClusterEventOf<Type> => isOneOf(types, event)),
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

function isOneOf<Type extends ClusterEventType>(
  types: readonly Type[],
  event: ClusterEvent,
): event is ClusterEventOf<Type> {
  return types.some((type) => type === event.type);
}
