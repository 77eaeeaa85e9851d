/** Each test removes or changes a private API of the installed Nest, and then creates an application. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Module, type ModuleMetadata } from '@nestjs/common';
import { ApplicationConfig, BaseExceptionFilter, NestFactory } from '@nestjs/core';
import { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';
import { Module as NestModule } from '@nestjs/core/injector/module.js';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { TypeOrmModule } from '@nestjs/typeorm';
import { WebSocketGateway } from '@nestjs/websockets';
import { expect, it, onTestFinished } from 'vitest';
import { TestApplication } from '../../module/application.fixture.js';
import { NEST_COMPATIBILITY_CHECK } from './compatibility-check.js';

/** Replaces a member until the test ends. */
function replace(target: object, name: string, descriptor: PropertyDescriptor): void {
  const original = Object.getOwnPropertyDescriptor(target, name) ?? {};
  Object.defineProperty(target, name, descriptor);
  onTestFinished(() => void Object.defineProperty(target, name, original));
}

async function check(providers: ModuleMetadata['providers'] = []): Promise<void> {
  @Module({ providers: [NEST_COMPATIBILITY_CHECK, ...providers] })
  class Application {}
  const options = { logger: false, abortOnError: false } as const;
  await (await NestFactory.createApplicationContext(Application, options)).close();
}

function incompatible(dependency: string, api: string): object {
  return {
    code: 'INCOMPATIBLE_DEPENDENCY',
    message: expect.stringContaining(
      `${dependency} is not compatible with @microcluster/nest: ${api} is missing`,
    ),
  };
}

it('accepts the installed version of Nest', async () => {
  @WebSocketGateway(9000)
  class Gateway {}

  await expect(check([Gateway])).resolves.toBeUndefined();
});

it.each<[string, string, object, string, PropertyDescriptor]>([
  [
    '@nestjs/core',
    'InstanceWrapper.getStaticTransientInstances()',
    InstanceWrapper.prototype,
    'getStaticTransientInstances',
    { value: undefined },
  ],
  ['@nestjs/core', 'Module.distance', NestModule.prototype, 'distance', { get: () => undefined }],
  [
    '@nestjs/core',
    'ApplicationConfig.getGlobalFilters()',
    ApplicationConfig.prototype,
    'getGlobalFilters',
    { value: () => [] },
  ],
  [
    '@nestjs/platform-fastify',
    'FastifyAdapter.securityHook',
    FastifyAdapter.prototype,
    'registerSecurityHook',
    { value: () => undefined },
  ],
  [
    '@nestjs/typeorm',
    'TypeOrmCoreModule',
    TypeOrmModule,
    'forRootAsync',
    { value: () => ({ module: TypeOrmModule }) },
  ],
])('reports that %s has changed %s', async (dependency, api, target, name, descriptor) => {
  replace(target, name, descriptor);

  await expect(check()).rejects.toMatchObject(incompatible(dependency, api));
});

it('reports a gateway whose metadata key has changed', async () => {
  @WebSocketGateway()
  class Gateway {}
  Reflect.deleteMetadata('websockets:is_gateway', Gateway);

  await expect(check([Gateway])).rejects.toMatchObject(
    incompatible('@nestjs/websockets', 'the gateway metadata key "websockets:is_gateway"'),
  );
});

it('runs when an application imports MicroclusterModule', async () => {
  replace(BaseExceptionFilter.prototype, 'handleUnknownError', { value: undefined });
  // Nest opens the state directory concurrently with the check. A regular file cannot be opened, so nothing stays locked.
  const directory = await mkdtemp(path.join(tmpdir(), 'compat-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const stateDir = path.join(directory, 'file');
  await writeFile(stateDir, '');

  await expect(TestApplication.create({ stateDir })).rejects.toMatchObject(
    incompatible('@nestjs/core', 'BaseExceptionFilter.handleUnknownError()'),
  );
});
