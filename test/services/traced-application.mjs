/** An application with OpenTelemetry, the services, and a route that reports the trace in which it runs. */
import { metricReader } from './instrument.mjs';
import { trace } from '@opentelemetry/api';
import { Controller, Get, Inject, Module, Req } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import {
  ClusterState,
  CoreApi,
  MicroclusterModule,
  ProxyTarget,
  ServeUnix,
  runDaemon,
} from '@microcluster/nest';
import { ClusterChangesModule } from '@microcluster/services/changes';
import { ClusterLocksModule, Singleton } from '@microcluster/services/locks';
import { ClusterQueueModule, JobHandler } from '@microcluster/services/queue';
import { ClusterScheduleModule } from '@microcluster/services/schedule';

function decorate(target, method, ...decorators) {
  const descriptor = Object.getOwnPropertyDescriptor(target.prototype, method);
  for (const decorator of decorators) decorator(target.prototype, method, descriptor);
}

const ownSpan = (name) => trace.getTracer('test').startSpan(name).end();

class Traces {
  constructor(cluster) {
    this.cluster = cluster;
  }

  read({ raw }) {
    const { traceparent, tracestate } = raw.headersDistinct;
    return { traceId: trace.getActiveSpan()?.spanContext().traceId, traceparent, tracestate };
  }

  ask() {
    return this.cluster.askMember('c2', (client) => client.request('GET', '/1.0/traces/read'));
  }

  idle() {}
}
for (const name of ['read', 'ask']) decorate(Traces, name, Get(name));
decorate(Traces, 'read', ProxyTarget());
decorate(Traces, 'idle', JobHandler('idle'), Singleton({ ttlMs: 3_000 }));
Req()(Traces.prototype, 'read', 0);
Inject(ClusterState)(Traces, undefined, 0);
for (const decorator of [Controller('1.0/traces'), CoreApi(), ServeUnix()]) decorator(Traces);

class Public {
  ping() {}

  /** How many HEAD requests the HTTP instrumentation has counted. */
  async count() {
    const { resourceMetrics } = await metricReader.collect();
    return resourceMetrics.scopeMetrics
      .flatMap(({ metrics }) => metrics)
      .filter(({ descriptor }) => /^http\.server\.(request\.)?duration$/.test(descriptor.name))
      .flatMap(({ dataPoints }) => dataPoints)
      .filter(({ attributes }) => Object.values(attributes).includes('HEAD'))
      .reduce((sum, { value }) => sum + value.count, 0);
  }
}
for (const name of ['ping', 'count']) decorate(Public, name, Get(name));
Controller()(Public);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      servers: {
        web: { public: true, tls: false, serverConfig: { address: process.env['WEB_ADDRESS'] } },
      },
      hooks: {
        heartbeat: () => console.log('HEARTBEAT'),
        postBootstrap: () => ownSpan('postBootstrap'),
        databaseOpen: () => ownSpan('databaseOpen'),
      },
    }),
    ScheduleModule.forRoot(),
    ClusterScheduleModule.forRoot(),
    ClusterLocksModule.forRoot(),
    ClusterQueueModule.forRoot(),
    ClusterChangesModule.forRoot(),
  ],
  controllers: [Traces, Public],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
