import { freeAddress } from '@microcluster/dqlite/free-address';
import { Controller, Get, Module, UseGuards, applyDecorators } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { WsAdapter } from '@nestjs/platform-ws';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { expect, it } from 'vitest';
import { ManagementRoute } from '../extension-api/decorators.js';
import { AccessHandler } from '../http/access/access-handler.js';
import {
  AllowUntrusted,
  AllowedBeforeInit,
  CoreApi,
  PreInit,
  ServeUnix,
  Server,
} from '../http/access/decorators.js';
import { InitializedGuard, TrustGuard } from '../http/access/guards.js';
import { silentLogger } from '../settings/settings.fixture.js';
import { TestApplication } from './application.fixture.js';

const named = (name, type) => Object.defineProperty(type, 'name', { value: name });

function controller(name, onClass, onFirst = []) {
  @applyDecorators(Controller(name), ...onClass)
  class Routes {
    @Get('first') @applyDecorators(...onFirst) first() {}
    @Get('second') second() {}
  }
  return named(name, Routes);
}

function gateway(name, onClass, { port = 0, host = undefined, onConnection = [] } = {}) {
  @applyDecorators(WebSocketGateway(port, { path: name, host }), ...onClass)
  class Gateway {
    @SubscribeMessage('first') first() {}
    @applyDecorators(...onConnection) handleConnection() {}
  }
  return named(name, Gateway);
}

/** Starts a daemon with a public server, and returns its warnings by class. */
async function warningsOf(metadata, servers = {}) {
  const warnings = {};
  const warn = (entry) => {
    if (entry.event === 'access-decorator-ineffective')
      (warnings[entry.class] ??= []).push(entry.problem);
  };
  await using _ = await TestApplication.start(
    { logger: { ...silentLogger, warn }, servers: { web: { public: true }, ...servers } },
    metadata,
    (app) => app.useWebSocketAdapter(new WsAdapter(app)),
  );
  return warnings;
}

const about = (text) => [expect.stringContaining(text)];

it('names each class whose decorators protect less than they appear to', async () => {
  @Controller('derived')
  class Derived extends controller('Base', [CoreApi()]) {
    @Get('added') added() {}
  }
  @CoreApi()
  @Module({})
  class Feature {}
  class Extension {
    @ManagementRoute('GET', 'volumes', { scope: 'public' }) @AccessHandler(() => false) list() {}
  }
  const { hostname: host, port } = new URL(`http://${await freeAddress()}`);
  const metadata = {
    imports: [Feature],
    controllers: [
      controller('OnlyPreInit', [PreInit()]),
      controller('OnMethod', [], [ServeUnix()]),
      controller('PartlyOpen', [], [AllowUntrusted()]),
      controller('PartlyOpenOnWeb', [Server('web')], [AllowUntrusted()]),
      controller('Early', [Server('side'), PreInit()]),
      controller('Sibling', [Server('side')], [AllowedBeforeInit()]),
      controller('SameMethod', [CoreApi()], [AllowUntrusted(), UseGuards(TrustGuard)]),
      controller('SameClass', [CoreApi(), PreInit(), UseGuards(InitializedGuard)]),
      Derived,
    ],
    providers: [
      Extension,
      gateway('PreInitGateway', [PreInit()]),
      gateway('OwnPort', [CoreApi(), Server('side')], { port: Number(port), host }),
      gateway('Broadcasts', [UseGuards(TrustGuard)]),
      gateway('Connections', [], { onConnection: [UseGuards(TrustGuard)] }),
    ],
  };

  expect(await warningsOf(metadata, { side: {} })).toEqual({
    OnlyPreInit: about('@PreInit() alone selects no listener'),
    PreInitGateway: about('@PreInit() alone selects no listener'),
    OnMethod: about('no effect on a method'),
    Feature: about('apply only to controllers and gateways'),
    Derived: about('do not apply to added(), which'),
    OwnPort: about('dedicated port'),
    PartlyOpen: about('can also call second() without'),
    PartlyOpenOnWeb: about('can also call second() without'),
    Sibling: about('"side" before initialization, including second().'),
    SameMethod: about('@AllowUntrusted() overrides TrustGuard on first'),
    SameClass: about('@PreInit() overrides InitializedGuard on SameClass'),
    Broadcasts: about('receive broadcasts'),
    Connections: about('no guard for handleConnection()'),
    Extension: about('calls list() without guards'),
  });
});

it('says nothing about decorators that take effect', async () => {
  const listed = controller('Listed', [PreInit()]);
  @CoreApi()
  @Controller('derived')
  class Derived extends controller('Base', [CoreApi()]) {
    @Get('added') added() {}
  }
  const controllers = [
    controller('Plain', []),
    controller('AllOpen', [AllowUntrusted()]),
    controller('Guarded', [UseGuards(TrustGuard)], [AllowUntrusted()]),
    controller('Setup', [CoreApi(), PreInit(), ServeUnix()], [UseGuards(InitializedGuard)]),
    controller('Local', [ServeUnix(), PreInit()]),
    controller('PartlyOpen', [CoreApi()], [AllowUntrusted()]),
    controller('Early', [Server('side'), Server('early'), PreInit()]),
    controller('GuardedSibling', [Server('side'), UseGuards(InitializedGuard)]),
    controller('Sibling', [Server('early')]),
    listed,
    Derived,
  ];
  const providers = [gateway('Chat', []), gateway('Members', [CoreApi(), UseGuards(TrustGuard)])];
  const servers = {
    side: {},
    early: { preInit: true },
    extension: { coreApi: true, resources: [listed] },
  };

  expect(await warningsOf({ controllers, providers }, servers)).toEqual({});
});

it('accepts @AllowUntrusted() on a public server as an exemption from a global TrustGuard', async () => {
  const controllers = [controller('PartlyOpen', [], [AllowUntrusted()])];
  const providers = [{ provide: APP_GUARD, useClass: TrustGuard }];

  expect(await warningsOf({ controllers, providers })).toEqual({});
});
