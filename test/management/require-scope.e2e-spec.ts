/** `@RequireScope()`, in an application without a management server. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import { BearerTokens, CurrentActor, MicroclusterModule, RequireScope } from '@microcluster/nest';
import { openApiDocument } from '@microcluster/nest/openapi';
import { inject, Test, TestCluster } from '@microcluster/testing';
import { Controller, Get } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test as NestTest } from '@nestjs/testing';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Client, ProtectedApplication } from './protected-application.js';

let cluster: TestCluster;
let client: Client;
let viewer: string;
let admin: string;
let address: string;

const createToken = async (name: string, ...scopes: string[]) =>
  (await client.local('POST /core/1.0/api-tokens', { name, scopes })).token;

beforeAll(async () => {
  cluster = await TestCluster.create(ProtectedApplication, { members: 1 });
  client = new Client(cluster.member(1));
  address = await freeAddress();
  await client.local('PUT /core/1.0/daemon/servers', { web: { address } });
  [viewer, admin] = [await createToken('reader', 'viewer'), await createToken('writer', 'admin')];
});

afterAll(() => cluster.close());

describe('a protected route', () => {
  it.each([
    ['GET /things', [401, 401, 200, 200]],
    ['HEAD /things', [401, 401, 200, 200]],
    ['PUT /things/1', [401, 401, 403, 200]],
    ['POST /things/search', [401, 401, 201, 201]],
    ['GET /things/open', [200, 200, 200, 200]],
    ['PUT /inherited/1', [401, 401, 403, 200]],
    ['GET /inherited/added', [401, 401, 403, 200]],
    ['GET /unprotected', [500, 500, 500, 500]],
  ])(
    '%s responds to no token, a wrong one, a viewer and an admin with %j',
    async (route, expected) => {
      const tokens = [
        undefined,
        admin.replace(/.$/, (last) => (last === '0' ? '1' : '0')),
        viewer,
        admin,
      ];

      expect(await Promise.all(tokens.map((token) => client.status(token, route)))).toEqual(
        expected,
      );
    },
  );

  it("gives the handler the actor, and rejects in Nest's format", async () => {
    expect((await client.send(viewer, 'GET /things')).json()).toEqual({
      kind: 'api-token',
      name: 'reader',
    });
    expect((await client.send(viewer, 'PUT /things/1')).json()).toEqual({
      statusCode: 403,
      message: expect.stringContaining('requires the scope "things:write"'),
      errorCode: 'SCOPE_MISSING',
    });
    expect((await client.send(undefined, 'GET /things')).headers['www-authenticate']).toBe(
      'Bearer',
    );
  });

  it("does not admit the users of the management server's authenticator", async () => {
    const request = { listener: 'web', url: '/things', headers: { 'x-forwarded-user': 'a' } };

    expect((await client.member.inject(request)).statusCode).toBe(401);
  });

  it('records each change once, with its outcome and without its error message', async () => {
    const token = await createToken('audited', 'things:write');
    for (const route of [
      'PUT /things/7',
      'DELETE /things/8',
      'POST /things/search',
      'GET /inherited/added',
    ])
      await client.send(token, route);
    await client.send(await createToken('denied', 'viewer'), 'PUT /things/9');

    expect(await client.auditOf('audited')).toEqual([
      'PUT /things/:id | 7 | succeeded',
      'thing.delete | 8 | failed | HTTP 409',
    ]);
    expect(await client.auditOf('denied')).toEqual([
      'PUT /things/:id | 9 | denied | SCOPE_MISSING',
    ]);
  });

  it('disconnects a stream whose token is revoked', async () => {
    const authorization = `Bearer ${await createToken('streaming', 'admin')}`;
    const response = await fetch(`http://${address}/things/events`, {
      headers: { authorization },
    });
    expect(response.status).toBe(200);

    await client.local('DELETE /core/1.0/api-tokens/streaming');

    await expect(response.text()).rejects.toThrow('terminated');
  });

  it('admits members and the control socket, and asks other clients of the Core API for a credential', async () => {
    const kindOf = async (request) => {
      const response = await client.member.inject({ url: '/1.0/things', ...request });
      return response.statusCode === 200 ? response.json().metadata : response.statusCode;
    };

    expect(await kindOf({})).toBe('local');
    expect(await kindOf({ listener: 'core', peer: 'trusted' })).toBe('member');
    expect(await kindOf({ listener: 'core' })).toBe(401);
    expect(await kindOf({ listener: 'core', headers: { authorization: `Bearer ${viewer}` } })).toBe(
      'api-token',
    );
  });

  it('can be called as an actor in a test', async () => {
    const actor = { name: 'alice', scopes: ['viewer'] };
    const { member } = client;

    expect((await member.inject({ listener: 'web', url: '/things', actor })).json().name).toBe(
      'alice',
    );
    expect(
      (await member.inject({ listener: 'web', method: 'PUT', url: '/things/1', actor })).statusCode,
    ).toBe(403);
  });

  it('has its scope in the OpenAPI document', () => {
    const { paths, components } = openApiDocument(client.member.app, 'web');

    expect(paths['/things'].get).toMatchObject({
      security: [{ bearerToken: ['things:read'] }],
      responses: { 401: {}, 403: {} },
    });
    expect(paths['/things/{id}'].put.security).toEqual([{ bearerToken: ['things:write'] }]);
    expect(paths['/things/search'].post.security).toEqual([{ bearerToken: [] }]);
    expect(paths['/things/open'].get.security ?? []).toEqual([]);
    expect(paths['/inherited/added'].get.security).toEqual([{ bearerToken: ['things:write'] }]);
    expect(components.securitySchemes).toMatchObject({ bearerToken: { scheme: 'bearer' } });
  });
});

describe('a mistake', () => {
  async function start(metadata: object, options?: object) {
    const servers = { web: { public: true } };
    const imports = [MicroclusterModule.forRoot({ version: '1.0.0', servers })];
    const module = await Test.createTestingModule({ imports, ...metadata }, options).compile();
    const app = module.createNestApplication({ logger: false });
    onTestFinished(() => app.close());
    return app.init();
  }

  @Controller()
  class Misspelled {
    @Get()
    @RequireScope('statuss')
    read(@CurrentActor() _actor): void {}
  }

  it('in the scope fails the startup', async () => {
    await expect(start({ controllers: [Misspelled] })).rejects.toThrow(
      '@RequireScope() on Misspelled.read() requires the scope "statuss", which is not declared',
    );
  });

  it('in the place fails the startup, because no guard would run', async () => {
    @RequireScope('status')
    class Service {}
    @Controller()
    class WithHelper {
      @RequireScope('status')
      help(): void {}
    }

    await expect(start({ providers: [Service] })).rejects.toThrow(
      'on Service would protect nothing',
    );
    await expect(start({ controllers: [WithHelper] })).rejects.toThrow(
      'help() would protect nothing',
    );
  });

  it('that replaces a protected method fails the startup, because its route would be open', async () => {
    const Wrapped = () => (_target, _key, descriptor) => ({ value: () => descriptor.value() });
    @Controller()
    class Wrapping {
      @Get()
      @Wrapped()
      @RequireScope('status')
      read(): void {}
    }
    @Controller()
    class Overriding extends Misspelled {
      @Get()
      override read(): void {}
    }

    for (const controller of [Wrapping, Overriding])
      await expect(start({ controllers: [controller] })).rejects.toThrow('read() has lost its');
  });

  it("of a mixin that shares a method leaves each controller's scope in force", async () => {
    class Listing {
      @Get()
      list(): void {}
    }
    const controllers = ['sql', 'status'].map((scope) => {
      @Controller(scope)
      @RequireScope(scope)
      class Mixed {}
      return Object.assign(Mixed.prototype, { list: Listing.prototype.list }).constructor;
    });
    const app = await start({ controllers }, { bootstrap: true });
    const statusOf = async (url) =>
      (await inject(app, { listener: 'web', url, actor: { scopes: ['status'] } })).statusCode;

    expect([await statusOf('/sql'), await statusOf('/status')]).toEqual([403, 200]);
  });

  it('of BearerTokens on a member that accepts no credentials says what to turn on', async () => {
    const tokens = (await start({})).get(BearerTokens);

    await expect(
      tokens.authorize(admin, { scope: 'status', signal: AbortSignal.abort() }),
    ).rejects.toThrow('Turn on the management server');
  });

  it('of two scopes on one route is rejected', () => {
    expect(() => RequireScope('sql')(RequireScope('status')(Misspelled) ?? Misspelled)).toThrow(
      'twice',
    );
  });

  it('of an application without a daemon rejects every request', async () => {
    const module = await NestTest.createTestingModule({ controllers: [Misspelled] }).compile();
    const adapter = new FastifyAdapter();
    const app = await module.createNestApplication(adapter).init();
    onTestFinished(() => app.close());

    expect((await adapter.inject({ url: '/' })).statusCode).toBe(403);
  });
});

it('says that the built-in users are off', async () => {
  const login = { name: 'alice', password: 'any' };

  await expect(client.local('GET /core/1.0/users')).rejects.toThrow('Built-in users are off');
  expect((await client.send(undefined, 'POST /core/1.0/sessions', login)).body).toContain(
    'users are off',
  );
});
