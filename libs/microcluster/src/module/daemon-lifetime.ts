/** Starts and stops the daemon with the Nest application. */
import {
  Injectable,
  type BeforeApplicationShutdown,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { FORMATION } from '../cluster/formation/formation-status.js';
import type { Formation } from '../cluster/formation/formation.js';
import { HeartbeatService } from '../cluster/heartbeat/heartbeat-service.js';
import { Daemon } from '../cluster/member/daemon.js';
import { SchemaAutoUpdate } from '../cluster/upgrade/schema-auto-update.js';
import { ManagementServer } from '../http/servers/management-server.js';
import { ObserverTriggers } from '../operations/events/observer-triggers.js';
import { LoadBalancerDrain } from '../operations/health/load-balancer-drain.js';
import { VirtualAddress } from '../operations/virtual-address/virtual-address.js';

/**
 * Starts the daemon once all routes are registered. It stops in the same phases as a plain Nest application: requests
 * drain after every `beforeApplicationShutdown`, and the database closes after every `onApplicationShutdown`.
 */
@Injectable()
export class DaemonLifetime
  implements OnApplicationBootstrap, BeforeApplicationShutdown, OnApplicationShutdown
{
  constructor(
    private readonly daemon: Daemon,
    private readonly heartbeats: HeartbeatService,
    private readonly schemaUpdates: SchemaAutoUpdate,
    private readonly management: ManagementServer,
    private readonly modules: ModuleRef,
    // Injected only so that Nest starts it before the daemon, and stops it afterwards.
    _triggers: ObserverTriggers,
  ) {}

  /** Looked up instead of injected, because a deeper dependency would change the order of Nest's lifecycle hooks. */
  private get formation(): Formation | null {
    return this.modules.get<Formation | null>(FORMATION);
  }

  async onApplicationBootstrap(): Promise<void> {
    // Open the management server first, so that an operator can see why a member is not starting.
    await this.management.open().catch(async (error: unknown) => {
      await this.daemon.stop({ handover: false });
      await this.daemon.release();
      throw error;
    });
    await this.daemon.start();
    this.formation?.start();
  }

  async beforeApplicationShutdown(): Promise<void> {
    await redirectClients(this.modules);
    await this.schemaUpdates.close();
    await this.heartbeats.close();
    await this.daemon.drain();
    await this.formation?.stopped();
  }

  async onApplicationShutdown(): Promise<void> {
    try {
      await this.daemon.stop();
    } finally {
      await this.management.stopRenewing();
      await this.daemon.release();
    }
  }
}

/** Keeps serving until keepalived or a load balancer sends the clients to other members. Idempotent. */
export async function redirectClients(modules: Pick<ModuleRef, 'get'>): Promise<void> {
  await Promise.all([
    modules.get(VirtualAddress).release(),
    modules.get(LoadBalancerDrain).drain(),
  ]);
}
