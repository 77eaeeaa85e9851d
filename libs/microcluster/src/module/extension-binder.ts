/** Connects the methods that libraries have decorated to the adapter, the bus and the command table. */
import { Injectable } from '@nestjs/common';
import { BusTransport } from '../cluster/bus/bus-transport.js';
import { ClusterBus } from '../cluster/bus/cluster-bus.js';
import { BUS_PATH } from '../cluster/bus/frames.js';
import { ActiveProviders } from '../cluster/hooks/active-providers.js';
import { ApplicationPeers } from '../cluster/hooks/application-peers.js';
import { managementRoute, memberRoute } from '../core-api/operations/extension.endpoints.js';
import type { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { ExtensionCommands } from '../extension-api/extension-commands.js';
import { ExtensionMethods } from '../extension-api/extension-methods.js';

@Injectable()
export class ExtensionBinder {
  constructor(
    private readonly methods: ExtensionMethods,
    private readonly commands: ExtensionCommands,
    private readonly bus: ClusterBus,
    private readonly transport: BusTransport,
    private readonly active: ActiveProviders,
    private readonly applications: ApplicationPeers,
  ) {}

  /** @throws if two routes or two commands conflict */
  bind(adapter: MicroclusterAdapter): void {
    adapter.serveCoreUpgrade(BUS_PATH, (upgrade) => this.transport.accept(upgrade));
    const runsOnWitness = this.active.witnessFilter();
    for (const method of this.methods.of('route')) {
      const route = memberRoute(method);
      adapter.addCoreRoute(route);
      this.applications.addMemberRoute(route, runsOnWitness(method.instance));
    }
    for (const route of this.methods.of('management-route'))
      adapter.addCoreRoute(managementRoute(route));
    for (const { topic, call } of this.methods.of('message')) this.bus.on(topic, call);
    for (const command of this.methods.of('command')) this.commands.add(command);
  }
}
