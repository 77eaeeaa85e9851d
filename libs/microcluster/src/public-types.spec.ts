/** The types of the public API, as applications rely on them. `npm run typecheck` checks these tests. */
import type { FactoryProvider, INestApplication, ModuleMetadata, Type } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { describe, expectTypeOf, it } from 'vitest';
import type { MicroclusterClient } from './client/microcluster-client.js';
import {
  OnHeartbeat,
  OnNewMember,
  OnPostBootstrap,
  OnPreRemove,
} from './cluster/hooks/hook-decorators.js';
import type {
  HookContext,
  InitConfig,
  LifecycleHooks,
  RoleChange,
} from './cluster/hooks/lifecycle-hooks.js';
import type { openApiDocument } from './core-api/openapi/describe-listener.js';
import type { OpenApiDocument } from './core-api/openapi/openapi-document.js';
import type { ServeOpenApiOptions } from './core-api/openapi/serve-openapi.js';
import type { MicroclusterErrorCode } from './errors/catalog.js';
import type {
  AccessHandler,
  AsyncModuleOptions,
  ClusterEvents,
  EngineName,
  MicroclusterModuleOptions,
  Peer,
  StaticDaemonArgs,
} from './index.js';
import { isMicroclusterError } from './errors/microcluster-error.js';
import {
  AllowUntrusted,
  AllowedBeforeInit,
  AllowedDuringShutdown,
  CoreApi,
  PreInit,
  ProxyTarget,
  RawResponse,
  ServeUnix,
  Server,
} from './http/access/decorators.js';
import { requestContext, type RequestPeer } from './http/access/request-context.js';
import type { DaemonArgs, DynamicDaemonArgs } from './module/daemon-args.js';
import { MicroclusterModule, type DaemonArgsAsync } from './module/microcluster.module.js';
import { runDaemon, type RunDaemonOptions } from './module/process/run-daemon.js';
import type { ClusterMember, TokenRequest } from './protocol/schemas.js';
import type { TrustedMember } from './state/trust/trusted-member.js';

describe('decorators', () => {
  it('for placement apply to classes, and for access to classes and methods', () => {
    for (const decorator of [CoreApi, PreInit, ServeUnix]) {
      expectTypeOf(decorator).toEqualTypeOf<() => ClassDecorator>();
    }
    expectTypeOf(Server).toEqualTypeOf<(name: string) => ClassDecorator>();
    for (const decorator of [
      AllowUntrusted,
      AllowedBeforeInit,
      AllowedDuringShutdown,
      ProxyTarget,
      RawResponse,
    ]) {
      expectTypeOf(decorator).toEqualTypeOf<() => ClassDecorator & MethodDecorator>();
    }
  });

  it("for hooks accept methods that take the hook's arguments, or fewer", () => {
    class Hooks {
      @OnPostBootstrap() bootstrapped(_context: HookContext, _config: InitConfig): void {}
      @OnNewMember() async joined(_context: HookContext): Promise<void> {}
      @OnHeartbeat() beat(_context: HookContext, _roles: ReadonlyMap<string, RoleChange>): void {}
      // @ts-expect-error the hook receives an object
      @OnPreRemove() removing(_context: HookContext, _force: boolean): void {}
    }
    expectTypeOf<Hooks>().toHaveProperty('bootstrapped');
  });
});

describe('the module', () => {
  it('accepts options, or a factory for the dynamic options', () => {
    expectTypeOf(MicroclusterModule.forRoot).parameter(0).toEqualTypeOf<DaemonArgs>();
    expectTypeOf<Parameters<typeof MicroclusterModule.forRootAsync>>().toEqualTypeOf<
      [options: DaemonArgsAsync]
    >();
    expectTypeOf<MicroclusterModuleOptions>().toEqualTypeOf<DaemonArgs>();
    expectTypeOf<DynamicDaemonArgs>().toHaveProperty('stateDir');
    expectTypeOf<DynamicDaemonArgs>().not.toHaveProperty('entities');
    expectTypeOf<{
      useFactory: (port: number) => { version: string };
    }>().toExtend<DaemonArgsAsync>();
    expectTypeOf<{ useFactory: () => { version: number } }>().not.toExtend<DaemonArgsAsync>();
  });

  it("accepts Nest's imports and injection tokens", () => {
    abstract class Settings {
      abstract readonly version: string;
      abstract createDaemonArgs(): DynamicDaemonArgs;
    }
    const configure = (
      nest: Required<Pick<ModuleMetadata, 'imports'> & Pick<FactoryProvider, 'inject'>>,
      declared: DaemonArgsAsync,
    ): void => {
      const useFactory = ({ version }: Settings): DynamicDaemonArgs => ({ version });
      MicroclusterModule.forRootAsync({ ...nest, useFactory });
      MicroclusterModule.forRootAsync({
        inject: [Settings, { token: 'zone', optional: true }],
        useFactory,
      });
      MicroclusterModule.forRootAsync({ useExisting: Settings });
      MicroclusterModule.forRootAsync(declared);
      MicroclusterModule.forManagementAsync({
        ...nest,
        useFactory: async (users: boolean) => ({ users }),
      });
      // @ts-expect-error the class has no createDaemonArgs()
      MicroclusterModule.forRootAsync({ useExisting: Date });
      // @ts-expect-error a number is not a token
      MicroclusterModule.forRootAsync({ inject: [1], useFactory });
    };
    expectTypeOf(configure).toBeFunction();
    expectTypeOf<{ useFactory: () => undefined }>().not.toExtend<
      AsyncModuleOptions<{ users?: boolean }>
    >();
  });

  it('is run by a function that takes the module class and returns nothing', () => {
    expectTypeOf(runDaemon).parameter(0).toEqualTypeOf<Type>();
    expectTypeOf<RunDaemonOptions | undefined>().toEqualTypeOf<Parameters<typeof runDaemon>[1]>();
    expectTypeOf(runDaemon).returns.toEqualTypeOf<Promise<void>>();
  });
});

describe('request contexts, hook contexts and errors', () => {
  it('have dedicated types', () => {
    expectTypeOf(requestContext).parameter(0).toExtend<object>();
    expectTypeOf<FastifyRequest>().toExtend<Parameters<typeof requestContext>[0]>();
    expectTypeOf<ReturnType<typeof requestContext>['peer']>().toEqualTypeOf<
      RequestPeer | undefined
    >();
    expectTypeOf<HookContext['signal']>().toEqualTypeOf<AbortSignal>();
    expectTypeOf<Parameters<NonNullable<LifecycleHooks['start']>>>().toEqualTypeOf<
      [context: HookContext]
    >();
    expectTypeOf<'NOT_FOUND'>().toExtend<MicroclusterErrorCode>();
    const error: unknown = undefined;
    if (isMicroclusterError(error, 'NOT_FOUND')) {
      expectTypeOf(error.status).toEqualTypeOf<number>();
    }
  });
});

describe('the client', () => {
  it('returns parsed values', () => {
    expectTypeOf<MicroclusterClient['clusterMembers']>().returns.resolves.toEqualTypeOf<
      ClusterMember[]
    >();
    expectTypeOf<ClusterMember['last_heartbeat']>().toEqualTypeOf<Date>();
    expectTypeOf<TokenRequest['expire_after']>().toEqualTypeOf<bigint>();
  });
});

describe('OpenAPI', () => {
  it('generates plain documents, and requires the listeners to serve them on', () => {
    expectTypeOf<typeof openApiDocument>().parameter(0).toEqualTypeOf<INestApplication>();
    expectTypeOf<typeof openApiDocument>().returns.toEqualTypeOf<OpenApiDocument>();
    expectTypeOf<object>().not.toExtend<ServeOpenApiOptions>();
    expectTypeOf<{ listeners: ['unix'] }>().toExtend<ServeOpenApiOptions>();
  });
});

describe('hook decorators', () => {
  it('accept only methods whose parameters match the hook', () => {
    type Fits<Decorator, Method> = Decorator extends (
      target: object,
      key: string,
      descriptor: TypedPropertyDescriptor<Method & ((...args: never[]) => unknown)>,
    ) => void
      ? true
      : false;
    type Heartbeat = ReturnType<typeof OnHeartbeat>;
    expectTypeOf<
      Fits<Heartbeat, (context: HookContext, roles: ReadonlyMap<string, RoleChange>) => void>
    >().toEqualTypeOf<true>();
    expectTypeOf<Parameters<NonNullable<LifecycleHooks['newMember']>>>().toEqualTypeOf<
      [context: HookContext, member: TrustedMember]
    >();
    class Wrong {
      // @ts-expect-error the heartbeat hook receives a map of roles, not a number
      @OnHeartbeat()
      count(_context: HookContext, roles: number): number {
        return roles;
      }
    }
    expectTypeOf(Wrong).toBeConstructibleWith();
  });
});

describe('route decorators', () => {
  it('apply to classes, methods or parameters', () => {
    expectTypeOf<ReturnType<typeof AccessHandler>>().toEqualTypeOf<
      ClassDecorator & MethodDecorator
    >();
    expectTypeOf<ReturnType<typeof CoreApi>>().toEqualTypeOf<ClassDecorator>();
    expectTypeOf<ReturnType<typeof Peer>>().toEqualTypeOf<ParameterDecorator>();
  });
});

describe('cluster events', () => {
  it('are narrowed by their type', () => {
    const subscribe = (events: ClusterEvents): void => {
      events.of('member-left', 'role-changed').subscribe((event) => {
        expectTypeOf(event.type).toEqualTypeOf<'member-left' | 'role-changed'>();
      });
      events.on('certificate-updated', (event) => {
        expectTypeOf(event.from).toEqualTypeOf<string | null>();
      });
      // @ts-expect-error there is no such event type
      events.on('member-promoted', () => undefined);
    };
    expectTypeOf(subscribe).toBeFunction();
  });
});

describe('the types of the options', () => {
  it('combine the static and the dynamic options', () => {
    expectTypeOf<DaemonArgs>().toExtend<StaticDaemonArgs & DynamicDaemonArgs>();
    expectTypeOf<DaemonArgs['engine']>().toEqualTypeOf<EngineName | undefined>();
    expectTypeOf<{ version: string }>().toExtend<DaemonArgs>();
    expectTypeOf<{ stateDir: string }>().not.toExtend<DaemonArgs>();
    // A factory can set a server's address and timeout, but not its flags or resources.
    expectTypeOf<
      Extract<
        keyof NonNullable<DynamicDaemonArgs['servers']>[string],
        'coreApi' | 'preInit' | 'serveUnix' | 'resources'
      >
    >().toEqualTypeOf<never>();
    expectTypeOf<
      NonNullable<NonNullable<StaticDaemonArgs['servers']>[string]['resources']>
    >().toEqualTypeOf<readonly Type[]>();
  });
});
