#!/usr/bin/env node
/** An application with every kind of server and no entities. Its settings come from the environment. */
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { ConsoleLogger, Controller, Get, Module } from '@nestjs/common';
import {
  AllowUntrusted,
  CoreApi,
  MicroclusterModule,
  PreInit,
  Server,
  ServeUnix,
  runDaemon,
} from '@microcluster/nest';

const { values: flags } = parseArgs({
  options: { 'state-dir': { type: 'string' }, heartbeat: { type: 'string' } },
});
const settings = JSON.parse(process.env['TEST_SERVERS'] ?? '{}');

/** Logs one JSON object per line. */
const logger = new ConsoleLogger({ json: true, colors: false });

/** Resolves when this process receives SIGUSR2. */
async function untilReleased() {
  logger.log({ event: 'slow-request-began' });
  await once(process, 'SIGUSR2');
  return 'done';
}

/** Applies method decorators without a compiler. */
function decorate(target, method, ...decorators) {
  const descriptor = Object.getOwnPropertyDescriptor(target.prototype, method);
  for (const decorator of decorators) decorator(target.prototype, method, descriptor);
}

/** Placed by `servers` on the Core API, the control socket and the pre-init listener. */
class GreetingController {
  hello() {
    return 'hello';
  }
  slow() {
    return untilReleased();
  }
}
Controller('1.0/greeting')(GreetingController);
decorate(GreetingController, 'hello', Get(), AllowUntrusted());
decorate(GreetingController, 'slow', Get('slow'), AllowUntrusted());

/** Placed by `servers` on a dedicated listener. */
class ReportsController {
  list() {
    return ['report'];
  }
  secret() {
    return 'for members';
  }
  slow() {
    return untilReleased();
  }
}
Controller('reports')(ReportsController);
decorate(ReportsController, 'list', Get(), AllowUntrusted());
decorate(ReportsController, 'secret', Get('secret'));
decorate(ReportsController, 'slow', Get('slow'), AllowUntrusted());

/** Placed by its decorator. The server has no address until an operator sets one. */
class MetricsController {
  show() {
    return { up: 1 };
  }
  slow() {
    return untilReleased();
  }
}
Controller('reports')(MetricsController);
decorate(MetricsController, 'show', Get(), AllowUntrusted());
decorate(MetricsController, 'slow', Get('slow'), AllowUntrusted());
Server('metrics-api')(MetricsController);

/** On a dedicated listener that opens before initialization. */
class SetupController {
  state() {
    return 'setting up';
  }
}
Controller('setup')(SetupController);
decorate(SetupController, 'state', Get(), AllowUntrusted());
Server('setup-api')(SetupController);
PreInit()(SetupController);

/** Placed on the Core API by decorators only. */
class StatusController {
  status() {
    return 'fine';
  }
}
Controller('1.0/status')(StatusController);
decorate(StatusController, 'status', Get(), AllowUntrusted());
CoreApi()(StatusController);
ServeUnix()(StatusController);

const address = (name) =>
  settings[name] === undefined ? {} : { serverConfig: { address: settings[name] } };

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir: flags['state-dir'],
      version: '1.0.0',
      logger,
      heartbeatIntervalMs: Number.parseInt(flags.heartbeat ?? '500', 10),
      networkLatencyMs: 100,
      witness: process.env['TEST_WITNESS'] === '1',
      ...(settings.preInit === undefined ? {} : { preInitListenAddress: settings.preInit }),
      ...(settings.allowPreInitCertificateChanges === true
        ? { allowPreInitCertificateChanges: true }
        : {}),
      hooks: {
        daemonConfigUpdate: (_context, config) => {
          if (settings.hookLog !== undefined) {
            appendFileSync(settings.hookLog, `${JSON.stringify(config.servers)}\n`);
          }
        },
      },
      servers: {
        'extend-core-api': {
          coreApi: true,
          preInit: true,
          serveUnix: true,
          resources: [GreetingController],
        },
        'additional-api': {
          ...address('additional-api'),
          dedicatedCertificate: true,
          drainConnectionsTimeout: settings.drain ?? 0,
          resources: [ReportsController],
        },
        'metrics-api': { ...address('metrics-api') },
        'setup-api': { ...address('setup-api') },
        ...settings.more,
      },
    }),
  ],
  controllers: [
    GreetingController,
    ReportsController,
    MetricsController,
    SetupController,
    StatusController,
  ],
})(ApplicationModule);

await runDaemon(ApplicationModule, { logger });
