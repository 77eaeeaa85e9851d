/** A single-member daemon that serves the same response on every kind of listener. */
import { join } from 'node:path';
import { Controller, Get, Module } from '@nestjs/common';
import {
  AllowUntrusted,
  CoreApi,
  MicroclusterModule,
  RawResponse,
  ServeUnix,
  Server,
  runDaemon,
} from '@microcluster/nest';
import { MicroclusterClient } from '@microcluster/nest/client';
import { item } from './http-item.mjs';

const { stateDir, core, additional, web } = JSON.parse(process.argv[2]);

/** Applies method decorators without a compiler. */
function decorate(target, method, ...decorators) {
  const descriptor = Object.getOwnPropertyDescriptor(target.prototype, method);
  for (const decorator of decorators) decorator(target.prototype, method, descriptor);
}

/**
 * Creates a separate controller class per listener, because a Core API controller cannot also be on an additional
 * server.
 */
function itemsAt(...places) {
  class ItemController {
    show() {
      return item();
    }
    raw() {
      return item();
    }
  }
  Controller('1.0')(ItemController);
  decorate(ItemController, 'show', Get('item'), AllowUntrusted());
  decorate(ItemController, 'raw', Get('raw'), AllowUntrusted(), RawResponse());
  for (const place of places) place(ItemController);
  return ItemController;
}

/** Has no placement decorator, so the public server serves it. */
class PublicController {
  show() {
    return item();
  }
}
Controller('item')(PublicController);
decorate(PublicController, 'show', Get());

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir,
      version: '1.0.0',
      servers: {
        additional: { serverConfig: { address: additional } },
        web: { public: true, serverConfig: { address: web } },
      },
    }),
  ],
  controllers: [itemsAt(CoreApi(), ServeUnix()), itemsAt(Server('additional')), PublicController],
})(ApplicationModule);

process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
await runDaemon(ApplicationModule, { logger: ['error'] });
const client = new MicroclusterClient({ socketPath: join(stateDir, 'control.socket') });
await client.control({ bootstrap: true, name: 'bench', address: core, join_token: '', config: {} });
await client.ready();
await client.close();
process.send('ready');
