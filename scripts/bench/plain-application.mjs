/** Nest, Fastify and TypeORM without a database: the baseline of the cases footprint and growth. */
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import * as nestTypeorm from '@nestjs/typeorm';
import * as typeorm from 'typeorm';
import { controllerOf, entityOf, times } from './sized-application.mjs';

// Keeps a bundler from removing the libraries.
globalThis.libraries = [nestTypeorm, typeorm];

const { entities } = JSON.parse(process.argv[2]);
const before = process.cpuUsage();
if (entities > 0) {
  await new typeorm.DataSource({
    type: 'postgres',
    entities: times(entities, entityOf),
  }).buildMetadatas();
}
class ApplicationModule {}
Module({ controllers: times(Math.max(entities, 1), controllerOf) })(ApplicationModule);
const app = await NestFactory.create(ApplicationModule, new FastifyAdapter(), { logger: false });
await app.listen(0, '127.0.0.1');
const { user, system } = process.cpuUsage(before);

// This follows `serveCalls()`, whose imports would count as part of the baseline.
process.on('message', ({ id }) => process.send({ id, result: (user + system) / 1000 }));
process.once('disconnect', () => process.exit());
process.send({ id: 0 });
