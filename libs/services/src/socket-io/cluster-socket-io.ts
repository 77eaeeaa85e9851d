/** Connects Socket.IO servers to the bus. */
import { ClusterBus, DoctorCheck, OnDatabaseOpen, type CheckFinding } from '@microcluster/nest';
import { Injectable, Logger } from '@nestjs/common';
import type { Counter } from 'prom-client';
import type { Namespace, Server } from 'socket.io';
import { BusFindings } from '../common/bus-findings.js';
import { describeFailure } from '../common/service-error.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { BusAdapter } from './bus-adapter.js';

@Injectable()
export class ClusterSocketIo {
  private readonly logger = new Logger('ClusterSocketIo');
  private readonly adapters = new Set<BusAdapter>();
  private readonly messages: Counter<'outcome'>;

  /** @internal */
  constructor(
    private readonly bus: ClusterBus,
    private readonly findings: BusFindings,
    metrics: ServiceMetrics,
  ) {
    this.messages = metrics.counter({
      name: 'microcluster_socket_io_messages_total',
      help: 'Socket.IO messages for other members, by outcome: published or rejected.',
      labelNames: ['outcome'],
    });
  }

  /**
   * Makes the broadcasts and rooms of `server` span all members. `ClusterIoAdapter` calls this. Call it yourself if you
   * have your own subclass of `IoAdapter`.
   *
   * @param name the same on every member, and different for each server of one member. Default: the server's path.
   */
  attach(server: Server, name: string = server.path()): void {
    const deps = {
      bus: this.bus,
      open: this.adapters,
      server: name,
      onPublished: () => this.messages.inc({ outcome: 'published' }),
      onRejected: (error: unknown) => {
        this.messages.inc({ outcome: 'rejected' });
        this.logger.error(
          `A Socket.IO message did not reach the other members: ${describeFailure(error)}`,
        );
      },
    };
    // Socket.IO calls this with `new`, which an arrow function does not allow.
    server.adapter(function createAdapter(namespace: Namespace) {
      return new BusAdapter(namespace, deps);
    });
  }

  /**
   * Gateways are created before the member can send messages, so their first announcement is lost. Without this one,
   * `fetchSockets()` would leave members out until the next heartbeat.
   *
   * @internal
   */
  @OnDatabaseOpen()
  announce(): void {
    for (const adapter of this.adapters) adapter.init();
  }

  /** @internal */
  @DoctorCheck('socket.io')
  check(): CheckFinding[] {
    return this.findings.describe('Socket.IO clients there miss broadcasts');
  }
}
