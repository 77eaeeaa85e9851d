/** Connects the cluster observer to the application's lifecycle and hooks. */
import {
  Injectable,
  type BeforeApplicationShutdown,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { OnNewMember, OnPostRemove } from '../../cluster/hooks/hook-decorators.js';
import { ClusterEvents } from './cluster-events.js';
import { ClusterObserver } from './cluster-observer.js';

/** Runs the observer while the daemon runs, and polls immediately when a member joins or is removed. */
@Injectable()
export class ObserverTriggers
  implements OnApplicationBootstrap, BeforeApplicationShutdown, OnApplicationShutdown
{
  constructor(
    private readonly observer: ClusterObserver,
    private readonly events: ClusterEvents,
  ) {}

  onApplicationBootstrap(): void {
    this.observer.start();
  }

  async beforeApplicationShutdown(): Promise<void> {
    await this.observer.close();
  }

  onApplicationShutdown(): void {
    this.events.complete();
  }

  @OnNewMember()
  @OnPostRemove()
  membersChanged(): void {
    this.observer.poll();
  }
}
