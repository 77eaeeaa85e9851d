/** The baseline server: plain Fastify or plain Nest, on a Unix socket and over TLS with a daemon's key pair. */
import 'reflect-metadata';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Controller, Get, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { fastify } from 'fastify';
import { item } from './http-item.mjs';

const { kind, stateDir, address, socketPath } = JSON.parse(process.argv[2]);
const [host, port] = address.split(':');
const https = {
  cert: readFileSync(join(stateDir, 'server.crt')),
  key: readFileSync(join(stateDir, 'server.key')),
};

class ItemController {
  show() {
    return item();
  }
}
Controller('item')(ItemController);
const method = Object.getOwnPropertyDescriptor(ItemController.prototype, 'show');
Get()(ItemController.prototype, 'show', method);

class PlainModule {}
Module({ controllers: [ItemController] })(PlainModule);

async function listen(options, where) {
  if (kind === 'fastify') {
    const instance = fastify(options);
    instance.get('/item', async () => item());
    await instance.listen(where);
    return;
  }
  const app = await NestFactory.create(PlainModule, new FastifyAdapter(options), { logger: false });
  await app.init();
  await app.getHttpAdapter().getInstance().listen(where);
}

await listen({ https }, { host, port: Number(port) });
await listen({}, { path: socketPath });
process.once('SIGTERM', () => process.exit(0));
process.once('disconnect', () => process.exit(0));
process.send('ready');
