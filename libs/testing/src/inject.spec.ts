/** Injected requests that simulate each listener and caller. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { ClusterState } from '@microcluster/nest';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { inject, type InjectRequest } from './inject.js';
import { ItemsAppModule } from './items.fixture.js';
import { Test } from './module/index.js';

let app: NestFastifyApplication;

beforeAll(async () => {
  const module = await Test.createTestingModule(
    { imports: [ItemsAppModule] },
    { bootstrap: true },
  ).compile();
  app = module.createNestApplication<NestFastifyApplication>();
  await app.init();
});

afterAll(async () => {
  await app.close();
});

async function send(request: InjectRequest): Promise<{ status: number; body: unknown }> {
  const reply = await inject(app, request);
  return { status: reply.statusCode, body: reply.json() };
}

const CALLER = '/1.0/items/caller';

describe('inject', () => {
  it.each([
    [{}, 'unix', true, null],
    [{ listener: 'unix' }, 'unix', true, null],
    [{ listener: 'core', peer: 'trusted' }, 'core', true, 'n1'],
    [{ listener: 'core', peer: { name: 'n1' } }, 'core', true, 'n1'],
    [{ listener: 'core', peer: { name: 'elsewhere' } }, 'core', true, 'elsewhere'],
  ] as const)('shows the handler the context of %j', async (origin, listener, trusted, peer) => {
    expect(await send({ ...origin, url: CALLER })).toMatchObject({
      status: 200,
      body: { metadata: { listener, trusted, peer } },
    });
  });

  it('rejects an unknown peer instead of trusting it', async () => {
    await expect(
      send({ listener: 'core', peer: 'stranger' as never, url: CALLER }),
    ).rejects.toThrow("peer must be 'trusted', 'untrusted' or { name }");
  });

  it.each([{}, { peer: 'untrusted' }] as const)(
    'gets 403 on the Core API listener as %j, unless the route allows untrusted callers',
    async (origin) => {
      const core = { listener: 'core', ...origin };
      expect(await send({ ...core, url: CALLER })).toMatchObject({ status: 403 });
      expect(await send({ ...core, url: '/1.0/items/where' })).toMatchObject({
        status: 200,
        body: { metadata: { name: 'n1', address: app.get(ClusterState).address } },
      });
    },
  );

  it('finds only the routes of the simulated listener', async () => {
    const additional = { listener: 'additional-api' };
    expect(await send({ ...additional, url: '/reports' })).toMatchObject({
      body: { metadata: ['annual'] },
    });
    expect(await send({ url: '/reports' })).toMatchObject({ status: 404 });
    expect(await send({ ...additional, url: CALLER })).toMatchObject({ status: 404 });
    expect(await send({ ...additional, url: '/reports/secret' })).toMatchObject({ status: 403 });
    expect(await send({ ...additional, peer: 'trusted', url: '/reports/secret' })).toMatchObject({
      body: { metadata: 'secret' },
    });
  });

  it('applies the same rules to the Core API', async () => {
    const members = { url: '/core/1.0/cluster', listener: 'core' };
    expect(await send({ ...members, peer: 'untrusted' })).toMatchObject({ status: 403 });
    expect(await send({ ...members, peer: 'trusted' })).toMatchObject({
      body: { metadata: [{ name: 'n1' }] },
    });
    const control = { method: 'GET', url: '/core/control/tokens' } as const;
    expect(await send({ ...control, listener: 'core', peer: 'trusted' })).toMatchObject({
      status: 404,
    });
    expect(await send(control)).toMatchObject({ status: 200 });
  });

  it('sends methods, headers and payloads', async () => {
    const created = await send({
      listener: 'core',
      peer: 'trusted',
      method: 'POST',
      url: '/1.0/items',
      payload: { name: 'pen' },
    });
    expect(created).toMatchObject({ status: 200, body: { metadata: { name: 'pen' } } });
  });

  it('rejects an unknown listener, and a peer on the control socket', async () => {
    await expect(inject(app, { listener: 'aditional-api', url: '/' })).rejects.toThrow(
      'The application has no listener "aditional-api"; it has unix, core, pre-init, core:management, additional-api',
    );
    await expect(inject(app, { peer: 'trusted', url: '/' })).rejects.toThrow(
      'The control socket does not identify its callers',
    );
  });
});

describe('plain requests', () => {
  it('from app.inject count as the control socket', async () => {
    expect((await app.inject(CALLER)).json()).toMatchObject({
      metadata: { listener: 'unix', trusted: true },
    });
  });

  it('to the server that supertest listens on count as the control socket', async () => {
    const server: Server = app.getHttpServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    try {
      const bound = server.address();
      if (bound === null || typeof bound === 'string') throw new TypeError('no TCP address');
      const reply = await fetch(`http://127.0.0.1:${bound.port}${CALLER}`);
      expect(await reply.json()).toMatchObject({ metadata: { listener: 'unix', trusted: true } });
    } finally {
      server.close();
    }
  });
});
