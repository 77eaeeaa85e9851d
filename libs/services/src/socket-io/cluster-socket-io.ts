/** Connects Socket.IO servers to the bus. */
import {
  ClusterBus,
  ClusterState,
  DoctorCheck,
  OnDatabaseOpen,
  type CheckFinding,
} from '@microcluster/nest';
import { Injectable, Logger } from '@nestjs/common';
import type { Counter } from 'prom-client';
import type { Namespace, Server } from 'socket.io';
import { BusFindings } from '../common/bus-findings.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { BusAdapter, type BusAdapterDeps } from './bus-adapter.js';
import { BusChannel } from './bus-channel.js';
import { parserOf } from './compat/socket-io-parser.js';
import { MessageCodec } from './message-codec.js';

/** A witness has no Socket.IO server that could respond to an announcement, so it identifies itself instead. */
const FIND_WITNESSES = 'services.socket-io-find-witnesses';
const WITNESS = 'services.socket-io-witness';

@Injectable()
export class ClusterSocketIo {
  private readonly logger = new Logger('ClusterSocketIo');
  private readonly adapters = new Set<BusAdapter>();
  private readonly messages: Counter<'outcome'>;
  private readonly witnesses = new Set<string>();
  private hasAnnounced = false;

  /** @internal */
  constructor(
    private readonly bus: ClusterBus,
    private readonly findings: BusFindings,
    metrics: ServiceMetrics,
    private readonly cluster: ClusterState,
  ) {
    this.messages = metrics.counter({
      name: 'microcluster_socket_io_messages_total',
      help: 'Socket.IO messages for other members, by outcome: published, dropped or rejected.',
      labelNames: ['outcome'],
    });
    bus.on(WITNESS, (_, { from }) => this.witnesses.add(from));
    if (cluster.isWitness)
      bus.on(FIND_WITNESSES, (_, { from }) => bus.emit(WITNESS, null, { to: { member: from } }));
  }

  /**
   * Makes the broadcasts and rooms of `server` span all members. `ClusterIoAdapter` calls this. Call it yourself if you
   * have your own subclass of `IoAdapter`.
   *
   * @param name the same on every member, and different for each server of one member. Default: the server's path.
   */
  attach(server: Server, name: string = server.path()): void {
    const { bus, cluster, logger } = this;
    const deps: BusAdapterDeps = {
      channel: new BusChannel({
        bus,
        cluster,
        logger,
        server: name,
        codec: new MessageCodec(parserOf(server), logger),
        count: (outcome) => this.messages.inc({ outcome }),
      }),
      logger,
      open: this.adapters,
      witnesses: this.witnesses,
      hasStarted: () => this.hasAnnounced || cluster.databaseStatus.open,
    };
    // Socket.IO calls this with `new`, which an arrow function does not allow.
    server.adapter(function createAdapter(namespace: Namespace) {
      return new BusAdapter(namespace, deps);
    });
  }

  /**
   * Gateways are created before the member can send messages, so their adapters cannot announce themselves then.
   *
   * @internal
   */
  @OnDatabaseOpen()
  announce(): void {
    this.hasAnnounced = true;
    this.witnesses.clear();
    if (this.adapters.size > 0) this.bus.emit(FIND_WITNESSES, null, { to: 'others' });
    for (const adapter of this.adapters) adapter.init();
  }

  /** @internal */
  @DoctorCheck('socket.io')
  check(): CheckFinding[] {
    return this.findings.describe('Socket.IO clients there miss broadcasts');
  }
}
