/**
 * Connects the daemon to the HTTP adapter: access rules, the Core API, the database tunnel and the application's
 * servers.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ApplicationConfig, DiscoveryService, HttpAdapterHost, ModuleRef } from '@nestjs/core';
import { applicationView } from '../cluster/hooks/application-view.js';
import { LifecycleHookGate } from '../cluster/hooks/lifecycle-hook-gate.js';
import { RunningHooks } from '../cluster/hooks/running-hooks.js';
import { Daemon } from '../cluster/member/daemon.js';
import { MemberRuntime } from '../cluster/member/member-runtime.js';
import { findGateways } from '../compat/nest/gateways.js';
import { CORE_ENDPOINTS } from '../core-api/core-endpoints.js';
import { EVENTS_PATH, EventsEndpoints } from '../core-api/operations/events.endpoints.js';
import { metricsRoute } from '../core-api/operations/metrics.endpoints.js';
import { TargetProxy } from '../core-api/target-proxy.js';
import { WriteLabels } from '../database/application/write-labels.js';
import { acceptTunnel } from '../database/engine/accept-tunnel.js';
import type { Tunnel } from '../http/listeners/tunnel.js';
import { DeclaredServers } from '../http/servers/declared-servers.js';
import { Metrics } from '../operations/metrics/metrics.js';
import { LoadShedder } from '../operations/overload/load-shedder.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import { adapterOf } from './application-adapter.js';
import { controllersIn } from './application-classes.js';
import { ExtensionBinder } from './extension-binder.js';
import { ManagementBinder } from './management-binder.js';
import { forwardTargets } from './target-forwarding.js';

/** Runs once while the application is initialized, before Nest registers its routes. */
@Injectable()
export class AdapterBinder {
  constructor(
    private readonly host: HttpAdapterHost,
    private readonly modules: ModuleRef,
    private readonly daemon: Daemon,
    private readonly runtime: MemberRuntime,
    private readonly declared: DeclaredServers,
    private readonly proxy: TargetProxy,
    private readonly metrics: Metrics,
    private readonly hookGate: LifecycleHookGate,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly discovery: DiscoveryService,
    private readonly application: ApplicationConfig,
    private readonly extensions: ExtensionBinder,
    private readonly management: ManagementBinder,
    private readonly labels: WriteLabels,
    private readonly shedder: LoadShedder,
  ) {}

  /**
   * @throws ConfigurationError if the application has a different adapter
   * @throws MicroclusterError if servers, controllers or gateways are configured inconsistently
   */
  bind(): void {
    const adapter = adapterOf(this.host);
    const view = applicationView(this.daemon, this.hookGate, this.modules.get(RunningHooks));
    adapter.attach(this.daemon, { ...view, isWitness: this.args.witness });
    for (const endpoints of CORE_ENDPOINTS) {
      adapter.serveCore(this.modules.get(endpoints));
    }
    adapter.addCoreRoute(metricsRoute(this.metrics, this.args.metrics));
    adapter.observeRequests(this.metrics.observeRequest);
    adapter.handleOverload(this.labels, {
      limits: this.declared.writeWaitLimits,
      controllers: controllersIn(this.discovery),
      check: (...request) => this.shedder.check(...request),
    });
    const events = this.modules.get(EventsEndpoints);
    adapter.serveCoreUpgrade(EVENTS_PATH, (upgrade) => events.upgrade(upgrade));
    this.extensions.bind(adapter);
    this.management.bind(adapter);
    forwardTargets(adapter, this.proxy);
    adapter.serveTunnel((tunnel) => {
      this.accept(tunnel);
    });
    for (const server of this.declared.all) adapter.defineServer(server.name, server);
    for (const { name, resources } of this.declared.all) {
      for (const controller of resources) adapter.assignServer(controller, name);
    }
    for (const { type, path, isSocketIo } of findGateways(this.discovery, this.application)) {
      adapter.assignGateway(type, path, isSocketIo);
    }
  }

  private accept(tunnel: Tunnel): void {
    if (!this.runtime.isOpen) {
      tunnel.socket.destroy();
      return;
    }
    acceptTunnel(this.runtime.opened, tunnel).catch((error: unknown) => {
      this.args.logger.warn({ event: 'tunnel-refused', error });
    });
  }
}
