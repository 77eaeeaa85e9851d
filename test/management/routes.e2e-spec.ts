/** Tries every route of an application with the console on its management server, with every kind of credential. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import {
  CORE_LISTENER,
  MANAGEMENT_LISTENER,
  ManagementServer,
  PRE_INIT_LISTENER,
  ScopeCatalog,
  UNIX_LISTENER,
  type MicroclusterAdapter,
} from '@microcluster/nest';
import { openApiDocument } from '@microcluster/nest/openapi';
import { inject, Test } from '@microcluster/testing';
import type { INestApplication } from '@nestjs/common';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { EXPECTED_SCOPES } from './expected-scopes.js';
import { ManagedApplication, ManagementClient } from './support.js';

const VIEWER = ['status', 'jobs:read'];
const OPERATOR = [...VIEWER, 'leader', 'jobs:write', 'volumes:write'];
const ROUTES = Object.entries(EXPECTED_SCOPES).flatMap(([scope, routes]) =>
  routes.map((route) => ({ route, scope })),
);

let app: INestApplication;
let client: ManagementClient;
let admin: string;

beforeAll(async () => {
  const module = await Test.createTestingModule(
    { imports: [ManagedApplication] },
    { bootstrap: true },
  ).compile();
  app = await module.createNestApplication({ logger: false }).init();
  client = await ManagementClient.of(app);
  admin = await client.logIn('admin', 'admin');
});

afterAll(async () => {
  client.close();
  await app.close();
});

function routesOn(listener: string): string[] {
  const adapter = app.getHttpAdapter() as unknown as MicroclusterAdapter;
  return adapter.servedOn(listener).core.map(({ method, path }) => `${method} ${path}`);
}

/**
 * The body is malformed, so an authorized request fails with 400 and changes nothing.
 *
 * @returns the code of an error of authorization or routing, or else `allowed`
 */
async function attempt(route: string, token?: string): Promise<string> {
  const [method = '', path = ''] = route.split(' ');
  const response = await client.call(path.replaceAll(/\{\w+\}/g, 'x'), {
    method,
    token,
    body: '{',
  });
  const code = String(response.headers['x-microcluster-error']);
  // This route does not parse its body, and its handler finds no installer.
  const reached = path === '/core/1.0/update/file' ? 409 : 400;
  return response.status === reached ? 'allowed' : code;
}

describe('the routes', () => {
  it('are exactly the reviewed ones', () => {
    expect(routesOn(MANAGEMENT_LISTENER).toSorted()).toEqual(
      ROUTES.map(({ route }) => route).toSorted(),
    );
  });

  it('need a credential unless they are public', async () => {
    for (const { route, scope } of ROUTES) {
      expect(await attempt(route), route).toBe(scope === 'public' ? 'allowed' : 'UNAUTHENTICATED');
    }
  });

  it('allow each preset and each single scope exactly what the table says', async () => {
    const scopes = app.get(ScopeCatalog).all.map(({ name }) => name);
    const grants = [
      ['viewer', VIEWER],
      ['operator', OPERATOR],
      ['admin', scopes],
      ...scopes.map((scope) => [scope, [scope]] as const),
    ] as const;
    for (const [grant, held] of grants) {
      const token = await client.logIn('matrix', grant);
      const allowed = ['public', 'authenticated', ...held];
      const outcomes = await Promise.all(
        ROUTES.map(async ({ route }) => `${route} ${await attempt(route, token)}`),
      );
      expect(outcomes, grant).toEqual(
        ROUTES.map(
          ({ route, scope }) => `${route} ${allowed.includes(scope) ? 'allowed' : 'SCOPE_MISSING'}`,
        ),
      );
    }
  });

  it("exclude the rest of the Core API and the application's controllers, even for an administrator", async () => {
    const everywhere = [UNIX_LISTENER, CORE_LISTENER, PRE_INIT_LISTENER].flatMap(routesOn);
    const others = [...new Set(everywhere)].filter((route) =>
      ROUTES.every((known) => known.route !== route),
    );
    expect(others).toEqual(
      expect.arrayContaining([
        'POST /core/internal/database',
        'GET /core/features/volumes/internal',
      ]),
    );
    expect((await inject(app, { url: '/1.0/open' })).statusCode).toBe(200);
    expect((await inject(app, { listener: 'web', url: '/public' })).statusCode).toBe(200);
    const spellings = [
      'GET /core/1.0/cluster/',
      'GET /core//1.0',
      'GET /x/../core/1.0',
      'GET /%63ore/1.0',
      'OPTIONS /core/1.0',
    ];
    for (const route of [...others, ...spellings, 'GET /1.0/open', 'GET /public', 'POST /']) {
      expect(await attempt(route, admin), route).toBe('NOT_FOUND');
    }
  });

  it('add nothing to the pre-init listener, which trusts every client', () => {
    expect(
      routesOn(PRE_INIT_LISTENER)
        .filter((route) => routesOn(MANAGEMENT_LISTENER).includes(route))
        .toSorted(),
    ).toEqual([
      'DELETE /core/1.0/cluster/certificates/{name}',
      'DELETE /core/1.0/cluster/{name}',
      'DELETE /core/1.0/tokens/{name}',
      'GET /core/1.0',
      'GET /core/1.0/cluster',
      'GET /core/1.0/daemon/config',
      'GET /core/1.0/daemon/servers',
      'GET /core/1.0/leaderz',
      'GET /core/1.0/livez',
      'GET /core/1.0/ready',
      'GET /core/1.0/readyz',
      'GET /core/1.0/rolloutz',
      'PATCH /core/1.0/daemon/config',
      'PUT /core/1.0/cluster/certificates/{name}',
      'PUT /core/1.0/daemon/config',
      'PUT /core/1.0/daemon/servers',
    ]);
  });

  it('are described with their scopes in OpenAPI', () => {
    const { paths } = openApiDocument(app, MANAGEMENT_LISTENER);
    expect(paths['/core/control/backup']?.['get']?.security).toEqual([{ bearerToken: ['backup'] }]);
    expect(paths['/core/1.0/sessions']?.['post']?.security).toBeUndefined();
    expect(Object.values(paths).flatMap(Object.keys)).toHaveLength(ROUTES.length);
  });
});

describe('the listener', () => {
  it('presents the certificate of its fingerprint, and offers no database connection', async () => {
    const { hostname: host, port } = new URL(client.url);
    const socket = connect({ host, port: Number(port), rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const fingerprint = socket
      .getPeerCertificate()
      .fingerprint256.replaceAll(':', '')
      .toLowerCase();
    expect(app.get(ManagementServer).fingerprint).toBe(fingerprint);
    socket.write(
      `POST /core/internal/database HTTP/1.1\r\nHost: ${host}\r\nUpgrade: dqlite\r\nAuthorization: Bearer ${admin}\r\n\r\n`,
    );
    expect(await text(socket)).toMatch(/^HTTP\/1.1 404/);
  });

  it('has no WebSockets', async () => {
    const headers = { connection: 'Upgrade', upgrade: 'websocket' };
    expect((await client.call('/core/1.0/events', { token: admin, headers })).status).toBe(404);
  });

  it('checks the host of routes and files, and names the setting', async () => {
    for (const path of ['/', '/core/1.0/livez']) {
      expect((await client.call(path, { headers: { host: 'console.example.com' } })).status).toBe(
        200,
      );
      expect(await client.call(path, { headers: { host: 'other.test' } })).toMatchObject({
        status: 421,
        text: expect.stringContaining('management.hostNames'),
      });
    }
  });

  it('forbids caching and framing, and sends no CORS or HSTS header', async () => {
    const { headers } = await client.call('/core/1.0', {
      token: admin,
      headers: { origin: 'https://other.test' },
    });
    expect(headers).toMatchObject({
      'cache-control': 'no-store',
      'content-security-policy': expect.stringContaining("frame-ancestors 'none'"),
      'referrer-policy': 'no-referrer',
      'x-content-type-options': 'nosniff',
    });
    expect(Object.keys(headers).join()).not.toMatch(/access-control|strict-transport/);
  });

  it('rejects an unauthenticated upload before its body, and a large public body', async () => {
    const body = new PassThrough();
    body.write('x');
    const upload = await client.open('/core/control/restore', { method: 'POST', body });
    upload.socket.destroy();
    expect(upload.statusCode).toBe(401);
    expect(
      (await client.call('/core/1.0/sessions', { method: 'POST', body: 'x'.repeat(20_000) }))
        .status,
    ).toBe(413);
  });

  it('keeps the message of a defect from an unauthenticated client', async () => {
    const response = await client.call('/core/features/volumes/defect');
    expect(response).toMatchObject({ status: 500, text: expect.not.stringContaining('secret') });
  });

  it('ignores an actor that the client claims', async () => {
    const claim = encodeURIComponent(
      JSON.stringify({ name: 'x', kind: 'local', scopes: ['admin'], source: '' }),
    );
    const headers = { 'x-microcluster-actor': claim };
    expect((await client.call('/core/1.0/cluster', { headers })).status).toBe(401);
    expect(
      (await inject(app, { listener: 'core', url: '/core/1.0/cluster', headers })).statusCode,
    ).toBe(403);
  });
});

describe("the application's users", () => {
  const change = (headers: Record<string, string>) =>
    client.call('/core/features/volumes/v1', { method: 'POST', headers });

  it('get their scopes, and appear in the audit log', async () => {
    expect((await change({ cookie: 'user=own:operator' })).status).toBe(200);
    expect(await change({ cookie: 'user=own:viewer' })).toMatchObject({
      status: 403,
      text: expect.stringContaining('volumes:write'),
    });
    expect((await client.auditOf('own')).map((entry) => entry.replace(/^\S+ /, ''))).toEqual([
      'volume.change v1 succeeded',
      'volume.change v1 denied',
    ]);
  });

  it('cannot be used by another origin', async () => {
    const response = await change({ cookie: 'user=own:admin', 'sec-fetch-site': 'same-site' });
    expect(response.headers['x-microcluster-error']).toBe('CROSS_ORIGIN_REQUEST');
  });

  it('are rejected if the hook throws', async () => {
    expect(await change({ cookie: 'user=broken' })).toMatchObject({
      status: 503,
      text: expect.not.stringContaining('secret'),
    });
  });
});

it('checks the scope of each command, and records only those that change something', async () => {
  const run = async (command: string, grant: string, ...args: string[]) => {
    const url = `/core/control/commands/volumes/${command}`;
    return (
      await inject(app, {
        method: 'POST',
        url,
        payload: { args },
        actor: { name: 'runner', scopes: [grant] },
      })
    ).statusCode;
  };
  expect([
    await run('list', 'viewer'),
    await run('list', 'backup'),
    await run('erase', 'operator', 'v1'),
    await run('erase', 'commands', 'v1'),
  ]).toEqual([200, 403, 403, 200]);
  expect((await client.auditOf('runner')).map((entry) => entry.replace(/^\S+ /, ''))).toEqual([
    'volumes.erase v1 denied',
    'volumes.erase v1 succeeded',
  ]);
});

it('ends a stream and an upload when their session is revoked', async () => {
  const token = await client.logIn('leaving', 'admin');
  const events = text(await client.open('/core/1.0/events', { token }));
  const body = new PassThrough();
  body.write('x');
  const upload = client
    .open('/core/control/restore', { method: 'POST', token, body })
    .catch((error: unknown) => error);
  await expect
    .poll(() => client.auditOf('leaving'))
    .toEqual([expect.stringMatching(/backup.restore .* unknown/)]);
  expect(
    (await client.call('/core/1.0/sessions/current', { method: 'DELETE', token })).status,
  ).toBe(200);
  await events;
  expect(await upload).toMatchObject({ code: 'ECONNRESET' });
});

it('limits failed attempts without locking out a valid credential', async () => {
  const statuses: unknown[] = [];
  // Twice the limit, in case its window ends in between.
  while (statuses.length < 62 && !statuses.includes(429)) {
    statuses.push((await client.call('/core/1.0', { token: 'wrong' })).status);
  }
  expect([statuses[0], statuses.at(-1)]).toEqual([401, 429]);
  expect((await client.call('/core/1.0', { token: admin })).status).toBe(200);
});
