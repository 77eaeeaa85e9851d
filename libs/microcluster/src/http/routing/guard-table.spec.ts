/** Each guard on each listener, in each state of the daemon, for each kind of caller and each protocol. */
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { connect as connectPlain } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Controller, Get, UseGuards, applyDecorators } from '@nestjs/common';
import { APP_FILTER } from '@nestjs/core';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { WsAdapter } from '@nestjs/platform-ws';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { io } from 'socket.io-client';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { AccessHandler } from '../access/access-handler.js';
import { AllowUntrusted, AllowedBeforeInit, AllowedDuringShutdown } from '../access/decorators.js';
import { InitializedGuard, ListenerGuard, TrustGuard } from '../access/guards.js';
import { TestDaemon } from './daemon.fixture.js';
import { EnvelopeExceptionFilter } from './envelope-exception-filter.js';

const CALLERS = [
  { listener: 'unix', caller: 'anonymous', trusted: true },
  { listener: 'pre-init', caller: 'anonymous', trusted: true },
  { listener: 'pre-init', caller: 'unknown', trusted: true },
  { listener: 'pre-init', caller: 'member', trusted: true },
  { listener: 'core', caller: 'anonymous', trusted: false },
  { listener: 'core', caller: 'unknown', trusted: false },
  { listener: 'core', caller: 'member', trusted: true },
  { listener: 'additional', caller: 'anonymous', trusted: false },
  { listener: 'additional', caller: 'unknown', trusted: false },
  { listener: 'additional', caller: 'member', trusted: true },
  { listener: 'public', caller: 'anonymous', trusted: false },
  { listener: 'public', caller: 'unknown', trusted: false },
  { listener: 'public', caller: 'member', trusted: false },
  // The port of a gateway that listens by itself.
  { listener: 'none', caller: 'anonymous', trusted: false },
];

const STATES = {
  running: { shuttingDown: false, database: { open: true, text: '' } },
  uninitialized: { shuttingDown: false, database: { open: false, text: '' } },
  upgrading: { shuttingDown: false, database: { open: false, transactions: true, text: '' } },
  stopping: { shuttingDown: true, database: { open: true, text: '' } },
};

const Handler = (name) => applyDecorators(Get(name), SubscribeMessage(name));
const RESULT = { event: 'result', data: 'in' };

/** The class is exempt from all built-in checks, so only a guard can reject a caller. */
@AllowUntrusted()
@AllowedBeforeInit()
@AllowedDuringShutdown()
class Handlers {
  @Handler('open') open() {
    return RESULT;
  }
  @Handler('listener') @UseGuards(ListenerGuard) listener() {
    return RESULT;
  }
  @Handler('initialized') @UseGuards(InitializedGuard) initialized() {
    return RESULT;
  }
  @Handler('trust') @UseGuards(TrustGuard) trust() {
    return RESULT;
  }
  @Handler('check') @AccessHandler(({ trusted }) => trusted) check() {
    return RESULT;
  }
}

const outcomeOf = (data) => (data === 'in' ? 200 : data.message);

const socketIo = (transport) => async (host, agent) => {
  const client = io(`http://${host}`, { agent, transports: [transport], forceNew: true });
  onTestFinished(() => void client.close());
  await once(client, 'connect');
  return (name) =>
    new Promise((resolve) => {
      client.offAny().onAny((_event, data) => resolve(outcomeOf(data)));
      client.emit(name);
    });
};

/** Each connects, and returns a function that calls a handler. */
const PROTOCOLS = {
  HTTP: (host, agent) => async (name) => {
    const [response] = await once(get(`http://${host}/${name}`, { agent }), 'response');
    await response.toArray();
    return response.statusCode;
  },
  ws: async (host, agent) => {
    const client = new WebSocket(`ws://${host}/socket.io`, { agent });
    onTestFinished(() => client.terminate());
    await once(client, 'open');
    return async (event) => {
      client.send(JSON.stringify({ event }));
      const [message] = await once(client, 'message');
      return outcomeOf(JSON.parse(String(message)).data);
    };
  },
  'Socket.IO': socketIo('websocket'),
  'Socket.IO with long polling': socketIo('polling'),
};

describe.each(Object.keys(PROTOCOLS))('the guards over %s', (protocol) => {
  const rejection = (status) => (protocol === 'HTTP' ? status : 'Forbidden resource');
  let daemon: TestDaemon;
  let ownAddress: URL;

  beforeAll(async () => {
    ownAddress = new URL(`http://${await freeAddress()}`);
    @Controller()
    class Routes extends Handlers {}
    @WebSocketGateway({ path: '/socket.io' })
    class Gateway extends Handlers {}
    @WebSocketGateway(Number(ownAddress.port), { host: ownAddress.hostname, path: '/socket.io' })
    class OnOwnPort extends Handlers {}

    const filter = { provide: APP_FILTER, useClass: EnvelopeExceptionFilter };
    const separate = { coreApi: false, preInit: true, serveUnix: false };
    const servers = {
      extension: { coreApi: true, preInit: true, serveUnix: true },
      additional: separate,
      public: { ...separate, isPublic: true },
    };
    daemon = await TestDaemon.create(
      { controllers: [Routes], providers: [Gateway, OnOwnPort, filter] },
      {
        prepare(adapter) {
          for (const [name, server] of Object.entries(servers)) {
            adapter.defineServer(name, server);
            for (const type of [Routes, Gateway]) adapter.assignServer(type, name);
          }
          adapter.assignGateway(Gateway, '/socket.io', protocol !== 'ws');
        },
        configure(app) {
          app.useWebSocketAdapter(protocol === 'ws' ? new WsAdapter(app) : new IoAdapter(app));
        },
      },
    );
    await daemon.openUnix();
    for (const name of ['pre-init', 'core', 'additional']) await daemon.openTls(name);
    const keyPair = daemon.serverPair;
    await daemon.listeners.openPublic({ name: 'public', address: '127.0.0.1:0', keyPair });
  });
  afterAll(() => daemon.close());
  beforeEach(() => {
    Object.assign(daemon, STATES.running, { preInitTrusts: true });
    daemon.trusted.set(fingerprintOf(daemon.memberPair.certificate), { name: 'c2', address: '' });
  });

  function connect(listener, caller) {
    const isTls = listener !== 'unix' && listener !== 'none';
    const url = isTls ? new URL(`http://${daemon.listeners.addressOf(listener)}`) : ownAddress;
    const target = { host: url.hostname, port: Number(url.port) };
    const keyPair = { member: daemon.memberPair, unknown: daemon.untrustedPair }[caller];
    const agent = new Agent({ keepAlive: true });
    agent.createConnection = () =>
      isTls
        ? connectTls({
            ...target,
            cert: keyPair?.certificate,
            key: keyPair?.privateKey,
            rejectUnauthorized: false,
          })
        : connectPlain(listener === 'unix' ? { path: daemon.socketPath } : target);
    onTestFinished(() => {
      // Socket.IO's client reconnects after a reset, which would keep the dedicated port from closing.
      agent.createConnection = () => undefined;
      agent.destroy();
    });
    return PROTOCOLS[protocol](url.host, agent);
  }

  const callers = CALLERS.filter(({ listener }) => protocol !== 'HTTP' || listener !== 'none');
  it.each(callers)('listener $listener, caller $caller', async ({ listener, caller, trusted }) => {
    const call = await connect(listener, caller);
    for (const [state, values] of Object.entries(STATES)) {
      // A public server rejects the polls themselves during a shutdown.
      if (state === 'stopping' && listener === 'public' && protocol.endsWith('polling')) continue;
      Object.assign(daemon, values);
      const expected = {
        open: 200,
        listener: listener === 'none' ? rejection(404) : 200,
        initialized: state === 'running' ? 200 : rejection(503),
        trust: trusted ? 200 : rejection(403),
        check: trusted ? 200 : rejection(403),
      };
      const actual = {};
      for (const name of Object.keys(expected)) actual[name] = await call(name);
      expect({ state, ...actual }).toEqual({ state, ...expected });
    }
  });

  it.each(['core', 'pre-init'])('reject a client of %s that is no longer trusted', async (name) => {
    const call = await connect(name, 'member');
    expect(await call('trust')).toBe(200);

    daemon.trusted.clear();
    daemon.preInitTrusts = false;

    expect([await call('trust'), await call('check')]).toEqual([rejection(403), rejection(403)]);
  });
});
