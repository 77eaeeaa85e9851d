import { freeAddress } from '@microcluster/dqlite/free-address';
import {
  Controller,
  Get,
  Module,
  Post,
  SetMetadata,
  UseGuards,
  applyDecorators,
} from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { WsAdapter } from '@nestjs/platform-ws';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ConfigurationError } from '../errors/expected-failure.js';
import { ManagementRoute, MemberRoute } from '../extension-api/decorators.js';
import { AccessHandler } from '../http/access/access-handler.js';
import {
  AllowUntrusted,
  AllowedBeforeInit,
  CoreApi,
  PreInit,
  ProxyTarget,
  ServeUnix,
  Server,
} from '../http/access/decorators.js';
import { InitializedGuard, TrustGuard } from '../http/access/guards.js';
import { ListenerSet } from '../http/listeners/listener-set.js';
import { dialPlain, exchange, requestText } from '../http/listeners/raw-client.fixture.js';
import { RequireScope } from '../http/routing/require-scope.js';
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

function gateway(
  name,
  onClass,
  { port = 0, host = undefined, onConnection = [], onFirst = [] } = {},
) {
  @applyDecorators(WebSocketGateway(port, { path: name, host }), ...onClass)
  class Gateway {
    @SubscribeMessage('first') @applyDecorators(...onFirst) first() {}
    @applyDecorators(...onConnection) handleConnection() {}
  }
  return named(name, Gateway);
}

function start(metadata, servers = {}, adapter = WsAdapter) {
  return TestApplication.start(
    { servers: { web: { public: true }, ...servers } },
    metadata,
    (app) => app.useWebSocketAdapter(new adapter(app)),
  );
}

/** Starts a daemon with a public server, and returns the problems for which it fails. */
async function problemsOf(metadata, servers = {}) {
  try {
    await using _ = await start(metadata, servers);
    return [];
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return error.message.split('\n- ').slice(1);
  }
}

/** The texts that no problem has, and the problems that have none of the texts. */
async function mismatchesOf(metadata, texts, servers = {}) {
  const problems = await problemsOf(metadata, servers);
  return [
    ...texts.filter((text) => !problems.some((problem) => problem.includes(text))),
    ...problems.filter((problem) => !texts.some((text) => problem.includes(text))),
  ];
}

class Deny {
  canActivate = () => false;
}
class Throttle {
  canActivate = () => true;
}
const deny = AccessHandler(() => false);

function subclass(name, Base, onClass = []) {
  @applyDecorators(Controller(name), ...onClass)
  class Derived extends Base {
    @Get('added') added() {}
  }
  return named(name, Derived);
}

function overriding(name, Base, onFirst = [], onClass = []) {
  @applyDecorators(Controller(name), ...onClass)
  class Derived extends Base {
    @Get('first') @applyDecorators(...onFirst) first() {}
  }
  return named(name, Derived);
}

describe('the startup fails', () => {
  it('for a route that other listeners would serve than its class declares', async () => {
    const listed = controller('Listed', []);
    const open = controller('Open', []);
    @Controller('copied')
    class Copied {}
    Copied.prototype.first = open.prototype.first;
    CoreApi()(Copied);
    Server('web')(open);
    const controllers = [
      subclass('Derived', controller('Base', [CoreApi()])),
      overriding('Override', controller('Local', [ServeUnix()])),
      listed,
      subclass('OfListed', listed),
      subclass('Admin', controller('Site', [Server('web')]), [Server('side')]),
      open,
      Copied,
      controller('OnlyPreInit', [PreInit()]),
      controller('OnMethod', [], [ServeUnix()]),
    ];

    const mismatches = await mismatchesOf(
      { controllers, providers: [gateway('PreInitGateway', [PreInit()])] },
      [
        'Derived.added() does not inherit the listeners of its base class',
        'Override.first() does not inherit',
        'OfListed.added() does not inherit',
        'Admin inherits the public server "web"',
        'Copied.first() would be served on "web"',
        'would serve OnlyPreInit to any client',
        'would serve PreInitGateway to any client',
        'no effect on a method of OnMethod',
      ],
      { side: { resources: [listed] } },
    );

    expect(mismatches).toEqual([]);
  });

  it('for a guard that is lost or overridden', async () => {
    const Wrapped = () => (_target, _key, descriptor) => ({ value: () => descriptor.value() });
    @Controller('wrapping')
    class Wrapping {
      @Get() @Wrapped() @deny first() {}
    }
    const early = [CoreApi(), PreInit()];
    const listed = controller('Listed', [UseGuards(InitializedGuard)]);
    const controllers = [
      Wrapping,
      overriding('Handler', controller('Base', [], [deny])),
      overriding('Own', controller('Base', [], [UseGuards(Deny)]), [UseGuards(InitializedGuard)]),
      overriding('Throttled', controller('Base', [], [deny]), [UseGuards(Throttle)]),
      overriding('Untrusted', controller('Base', [], [UseGuards(TrustGuard)]), [
        UseGuards(Throttle),
      ]),
      overriding('Trust', controller('Base', [], [UseGuards(TrustGuard)])),
      overriding('Audited', controller('Base', [], [deny]), [Post()], [RequireScope('status')]),
      overriding('State', controller('Base', [], [UseGuards(InitializedGuard)]), [], early),
      controller('SameMethod', [CoreApi()], [AllowUntrusted(), UseGuards(TrustGuard)]),
      controller('SameClass', [...early, UseGuards(InitializedGuard)]),
      listed,
    ];

    const mismatches = await mismatchesOf(
      { controllers },
      [
        ...[
          'Wrapping',
          'Handler',
          'Own',
          'Throttled',
          'Untrusted',
          'Trust',
          'Audited',
          'State',
        ].map((name) => `${name}.first() has lost a guard`),
        '@AllowUntrusted() overrides TrustGuard on SameMethod.first()',
        '@PreInit() overrides InitializedGuard on SameClass',
        '@PreInit() overrides InitializedGuard on Listed',
      ],
      { extension: { coreApi: true, preInit: true, resources: [listed] } },
    );

    expect(mismatches).toEqual([]);
  });

  it('for a route that lacks an exemption, but gets it', async () => {
    const controllers = [
      controller('PartlyOpen', [], [AllowUntrusted()]),
      controller('OnWeb', [Server('web'), UseGuards(InitializedGuard)], [AllowUntrusted()]),
      controller('Early', [Server('side'), PreInit()]),
      controller('Sibling', [Server('side')], [AllowedBeforeInit()]),
    ];

    const mismatches = await mismatchesOf(
      { controllers, providers: [{ provide: APP_GUARD, useClass: Throttle }] },
      [
        'could call PartlyOpen.second()',
        'could call OnWeb.second()',
        '"side" before initialization, including Sibling.second()',
      ],
      { side: {} },
    );

    expect(mismatches).toEqual([]);
  });

  it('for a decorator where nothing applies it', async () => {
    @CoreApi()
    @Module({})
    class Feature {}
    @UseGuards(TrustGuard)
    class Service {
      @UseGuards(Deny) erase() {}
    }
    class Extension {
      @ManagementRoute('GET', 'volumes', { scope: 'public' }) @deny list() {}
    }
    @Controller('helper')
    @UseGuards(Deny)
    class WithHelper {
      @deny help() {}
      @MemberRoute('GET', 'disks') disks() {}
    }
    const providers = [Service, { provide: 'made', useFactory: () => new Extension() }];

    const mismatches = await mismatchesOf(
      { imports: [Feature], controllers: [WithHelper], providers },
      [
        'no effect on Feature',
        'of Service never run',
        'of Service.erase() never run',
        'of Extension.list() never run',
        'of WithHelper.help() never run',
        'calls WithHelper.disks() without guards',
      ],
    );

    expect(mismatches).toEqual([]);
  });

  it('for @RequireScope() on a provider that a factory creates', async () => {
    @RequireScope('status')
    class Service {}

    await expect(
      start({ providers: [{ provide: 'made', useFactory: () => new Service() }] }),
    ).rejects.toThrow('on Service would protect nothing');
  });

  it('for a gateway that admits the clients that it means to reject', async () => {
    class Overriding extends gateway('Base', [], { onFirst: [deny] }) {
      @SubscribeMessage('first') first() {}
    }
    const providers = [
      Overriding,
      gateway('Broadcasts', [UseGuards(TrustGuard)]),
      gateway('Agents', [CoreApi(), AllowUntrusted(), AccessHandler(Deny)]),
      gateway('Connections', [], { onConnection: [UseGuards(Deny)] }),
      gateway('Forwarded', [ProxyTarget()]),
    ];

    const mismatches = await mismatchesOf({ providers }, [
      'Overriding.first() has lost a guard',
      'connect to Broadcasts',
      'connect to Agents',
      'no guard for Connections.handleConnection()',
      'cannot forward the public clients of Forwarded',
    ]);

    expect(mismatches).toEqual([]);
  });

  it('before Nest opens the dedicated port of a gateway with a placement', async () => {
    const { hostname: host, port } = new URL(`http://${await freeAddress()}`);
    const providers = [gateway('OwnPort', [CoreApi()], { port: Number(port), host })];

    await expect(TestApplication.create({}, { providers })).rejects.toThrow(
      'do not apply to OwnPort, so any client can connect',
    );
  });
});

describe('the startup accepts', () => {
  it('routes that are as closed as they declare', async () => {
    const listed = controller('Listed', [PreInit()]);
    const guarded = () => controller('Base', [], [UseGuards(Deny)]);
    const internal = controller('Internal', [CoreApi()]);
    @Controller('inheriting')
    class Inheriting extends internal {}
    const controllers = [
      controller('Plain', []),
      controller('AllOpen', [AllowUntrusted()]),
      controller('Guarded', [UseGuards(TrustGuard)], [AllowUntrusted()]),
      controller('Setup', [CoreApi(), PreInit(), ServeUnix()], [UseGuards(InitializedGuard)]),
      controller('Local', [ServeUnix(), PreInit()]),
      controller('PartlyOpen', [CoreApi()], [AllowUntrusted()]),
      controller('OnBoth', [Server('web'), Server('early')], [AllowUntrusted()]),
      controller('Early', [Server('side'), Server('early'), PreInit()]),
      controller('GuardedSibling', [Server('side'), UseGuards(InitializedGuard)]),
      controller('Sibling', [Server('early')]),
      listed,
      Inheriting,
      subclass('Repeated', internal, [CoreApi()]),
      subclass('OfPublic', controller('Site', [Server('web')])),
      overriding('Repeating', guarded(), [UseGuards(Deny)]),
      overriding('Replacing', guarded(), [deny]),
      overriding('Moving', guarded(), [], [UseGuards(Deny)]),
      overriding('Opening', guarded(), [AllowUntrusted()], [CoreApi()]),
      overriding('Redundant', controller('Base', [], [UseGuards(TrustGuard)]), [], [CoreApi()]),
    ];
    @UseGuards(Deny)
    class Resolver {
      @SetMetadata('resolver', 'Query') @deny notes() {}
    }
    const providers = [
      Resolver,
      controller('OnlyInjected', [CoreApi()]),
      gateway('Chat', [UseGuards(Deny)], { onFirst: [deny] }),
      gateway('Members', [CoreApi(), UseGuards(TrustGuard), deny, ProxyTarget()]),
    ];
    const servers = {
      side: {},
      early: { preInit: true },
      extension: { coreApi: true, resources: [listed] },
    };

    expect(await problemsOf({ controllers, providers }, servers)).toEqual([]);
  });

  it('@AllowUntrusted() on a public server with a global TrustGuard', async () => {
    const controllers = [controller('PartlyOpen', [], [AllowUntrusted()])];
    const providers = [{ provide: APP_GUARD, useClass: TrustGuard }];

    expect(await problemsOf({ controllers, providers })).toEqual([]);
  });
});

it.each([
  ['ws', WsAdapter, {}],
  ['Socket.IO', IoAdapter, {}],
  ['a namespace of Socket.IO', IoAdapter, { namespace: 'disks' }],
])(
  'protects the path that a custom adapter of %s gives a gateway',
  async (_name, Base, options) => {
    class Moving extends Base {
      create(port, given) {
        return super.create(port, { ...given, path: '/moved' });
      }
    }
    @ServeUnix()
    @WebSocketGateway(options)
    class Local {}
    await using started = await start({ providers: [Local] }, {}, Moving);
    await started.bootstrap();
    const address = await freeAddress();
    await started.app.get(ListenerSet).openPublic({ name: 'other', address });
    const statusAt = async (where) => {
      const socket = await dialPlain(where);
      onTestFinished(() => void socket.destroy());
      const path = Base === IoAdapter ? '/moved/?EIO=4&transport=websocket' : '/moved';
      const request = requestText('GET', path, {
        Connection: 'Upgrade',
        Upgrade: 'websocket',
        'Sec-WebSocket-Version': '13',
        'Sec-WebSocket-Key': 'AAAAAAAAAAAAAAAAAAAAAA==',
      });
      return (await exchange(socket, request, /\r\n/)).split(' ')[1];
    };

    expect(await statusAt({ host: '127.0.0.1', port: Number(address.split(':')[1]) })).toBe('404');
    expect(await statusAt({ path: started.socketPath })).toBe('101');
  },
);
