/** Each authenticated change has one audit entry with its real outcome, whatever surrounds the handler. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { DqliteError } from '@microcluster/dqlite';
import { freeAddress } from '@microcluster/dqlite/free-address';
import {
  actorOf,
  AllowUntrusted,
  CoreApi,
  MicroclusterModule,
  ProxyTarget,
  RequireScope,
  ServeUnix,
} from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import {
  Catch,
  ConflictException,
  Controller,
  Logger,
  Module,
  Post,
  RequestTimeoutException,
  Res,
  ServiceUnavailableException,
  UseFilters,
  UseGuards,
  UseInterceptors,
} from '@nestjs/common';
import { APP_FILTER, APP_GUARD, APP_INTERCEPTOR, BaseExceptionFilter } from '@nestjs/core';
import {
  concatMap,
  defer,
  firstValueFrom,
  from,
  lastValueFrom,
  of,
  retry,
  throwError,
  timeout,
} from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Client } from './protected-application.js';

const never = () => new Promise(() => undefined);
const nextTurn = () => new Promise(setImmediate);
const fail = () => {
  throw new ConflictException();
};
const limit = (reason) => (next) =>
  next.pipe(timeout({ each: 20, with: () => throwError(() => reason) }));

/** The guard, the interceptor, the filter and the handler do what the current test says. */
let scenario;
const seen: string[] = [];
const see = (where, context) => seen.push(`${where} ${actorOf(context)?.name}`);

/** A global enhancer, a class's and a method's are different objects, of which a request selects one. */
function enhancers(level: string) {
  const isChosen = (context) => context.switchToHttp().getRequest().headers['x-level'] === level;
  @Catch()
  class Filter extends BaseExceptionFilter {
    override catch(exception, host): void {
      see('filter', host);
      if (scenario.filter === undefined) super.catch(exception, host);
      else host.switchToHttp().getResponse().status(scenario.filter).send({});
    }
  }
  const guard = {
    canActivate: (context) =>
      !isChosen(context) || (see('guard', context), scenario.guard?.(context) ?? true),
  };
  const interceptor = {
    intercept(context, next) {
      if (!isChosen(context)) return next.handle();
      see('interceptor', context);
      return scenario.interceptor?.(defer(() => next.handle())) ?? next.handle();
    },
  };
  return { Filter, guard, interceptor };
}

function ordersOf<T>(items: T[]): T[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, at) =>
    ordersOf(items.toSpliced(at, 1)).map((rest) => [item, ...rest]),
  );
}

const [outer, inner] = [enhancers('global'), enhancers('route')];
const DECORATORS = {
  scope: () => RequireScope('leader'),
  own:
    () =>
    (...target) => {
      for (const decorate of [
        UseGuards(inner.guard),
        UseInterceptors(inner.interceptor),
        UseFilters(inner.Filter),
      ])
        decorate(...target);
    },
  proxy: () => ProxyTarget(),
};
/** Each order of the three decorators, split in each way between the class and the method. */
const LAYOUTS = ordersOf(Object.keys(DECORATORS)).flatMap((order) =>
  [0, 1, 2, 3].map((split) => `${order.slice(0, split).join('-')}_${order.slice(split).join('-')}`),
);

function controllerOf(layout: string, ...placement) {
  const [onClass, onMethod] = layout.split('_').map((names) =>
    names
      .split('-')
      .filter(Boolean)
      .map((name) => DECORATORS[name]()),
  );
  class Routes {
    @Post()
    change() {
      return scenario.handler?.() ?? {};
    }

    @Post('manual')
    manual(@Res() reply) {
      return scenario.manual(reply);
    }
  }
  for (const name of ['change', 'manual'])
    Reflect.decorate(
      onMethod,
      Routes.prototype,
      name,
      Object.getOwnPropertyDescriptor(Routes.prototype, name),
    );
  return Reflect.decorate([Controller(layout), ...placement, ...onClass], Routes);
}

@Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      servers: { web: { public: true, tls: false } },
    }),
  ],
  controllers: LAYOUTS.flatMap((layout) => [
    controllerOf(layout),
    controllerOf(layout, CoreApi(), ServeUnix(), AllowUntrusted()),
  ]),
  providers: [
    { provide: APP_GUARD, useValue: outer.guard },
    { provide: APP_INTERCEPTOR, useValue: outer.interceptor },
    { provide: APP_FILTER, useClass: outer.Filter },
  ],
})
class Application {}

let cluster: TestCluster;
let client: Client;
let web: string;
let tokens = 0;

beforeAll(async () => {
  // Nest would print the stack of each error that a test causes.
  vi.spyOn(Logger.prototype, 'error').mockReturnValue();
  cluster = await TestCluster.create(Application, { members: 2 });
  client = new Client(cluster.member(1));
  const address = await freeAddress();
  await client.local('PUT /core/1.0/daemon/servers', { web: { address } });
  web = `http://${address}`;
}, 120_000);

afterAll(() => cluster.close());

/** Each test has its own actor, because the log limits the failures of one. */
async function newActor(scope = 'leader') {
  const name = `actor-${++tokens}`;
  const { token } = await client.local('POST /core/1.0/api-tokens', { name, scopes: [scope] });
  const headers = { authorization: `Bearer ${token}` };
  const post = (path, { level = 'route', ...init } = {}) =>
    fetch(`${web}/${path}`, {
      method: 'POST',
      ...init,
      headers: { ...headers, 'x-level': level, ...init.headers },
    });
  return { name, headers, post, outcomes: () => outcomesOf(name) };
}

async function outcomesOf(actor: string): Promise<string[]> {
  const { entries } = await client.local(`GET /core/1.0/audit?actor=${actor}&limit=1000`);
  return entries.map(({ outcome, detail }) => [outcome, detail].filter(Boolean).join(': '));
}

const lostCommit = new DqliteError('OUTCOME_UNKNOWN', { address: 'n1', reason: 'no response' });
const rollBack = (reason) => (next) => next.pipe(concatMap(() => throwError(() => reason)));
const failsOnce = () => ((scenario.handler = undefined), fail());

describe.each([
  ['the handler returns', {}, 201, 'succeeded'],
  ['the handler throws', { handler: fail }, 409, 'failed: HTTP 409'],
  ['a guard rejects', { guard: () => false }, 403, 'denied: HTTP 403'],
  [
    'a filter redirects after a guard has rejected',
    { guard: () => false, filter: 302 },
    302,
    'denied',
  ],
  [
    'a guard fails',
    { guard: () => Promise.reject(new ServiceUnavailableException()) },
    503,
    'failed: HTTP 503',
  ],
  ["a filter hides the handler's error", { handler: fail, filter: 200 }, 200, 'failed: HTTP 409'],
  ['an interceptor rejects', { interceptor: fail }, 409, 'failed: HTTP 409'],
  [
    'an interceptor rolls back',
    { interceptor: rollBack(new ConflictException()) },
    409,
    'failed: HTTP 409',
  ],
  [
    "an interceptor's commit is lost",
    { interceptor: rollBack(lostCommit) },
    500,
    'unknown: OUTCOME_UNKNOWN',
  ],
  [
    "an interceptor's commit times out",
    { interceptor: rollBack(new RequestTimeoutException()) },
    408,
    'unknown: HTTP 408',
  ],
  [
    'the handler times out',
    { handler: never, interceptor: limit(new ServiceUnavailableException()) },
    503,
    'unknown: HTTP 503',
  ],
  [
    'an interceptor takes the first result',
    { interceptor: (next) => from(firstValueFrom(next)) },
    201,
    'succeeded',
  ],
  [
    'an interceptor retries',
    { handler: failsOnce, interceptor: (next) => next.pipe(retry(1)) },
    201,
    'succeeded',
  ],
  ['an interceptor repeats a response', { interceptor: () => of({}) }, 201, 'succeeded'],
  [
    'the handler waits for the end of its stream',
    { manual: (reply) => pipeline(['{}'], reply.hijack().raw) },
    201,
    'succeeded',
  ],
  ['the handler returns its reply', { manual: (reply) => reply.send({}) }, 201, 'succeeded'],
  [
    'the handler rejects late',
    {
      manual: (reply) =>
        void (reply.hijack(), nextTurn().then(() => reply.raw.writeHead(409).end())),
    },
    409,
    'failed: HTTP 409',
  ],
  [
    'the handler continues after its reply',
    { manual: (reply) => (reply.code(202).send({}), never()) },
    202,
    'unknown',
  ],
])('if %s', (_name, behavior, status, outcome) => {
  it.each(['global', 'route'])(
    `the outcome is "${outcome}" with %s enhancers in every layout`,
    async (level) => {
      const { post, outcomes } = await newActor();

      for (const layout of LAYOUTS) {
        scenario = { ...behavior };
        const response = await post(behavior.manual ? `${layout}/manual` : layout, {
          level,
          redirect: 'manual',
        });
        expect(`${layout} ${response.status}`).toBe(`${layout} ${status}`);
        await response.text();
      }

      await expect.poll(outcomes).toEqual(LAYOUTS.map(() => outcome));
    },
  );
});

it.each(['global', 'route'])('shows the actor to %s enhancers in every layout', async (level) => {
  const { name, post } = await newActor();
  scenario = { handler: fail };
  seen.length = 0;

  for (const layout of LAYOUTS) await post(layout, { level });

  expect(seen).toEqual(
    LAYOUTS.flatMap(() => ['guard', 'interceptor', 'filter'].map((it) => `${it} ${name}`)),
  );
});

it('denies an actor without the scope once, even if a guard responds first', async () => {
  const { post, outcomes } = await newActor('status');
  scenario = { guard: fail };

  for (const layout of LAYOUTS) await post(layout);

  expect(await outcomes()).toEqual(LAYOUTS.map(() => 'denied: SCOPE_MISSING'));
});

describe('a change with ?target=', () => {
  const ofLocal = async () => (await outcomesOf('local')).filter((it) => it.includes('on member'));

  it.each([
    ['n2', {}, 'succeeded: on member n2'],
    ['n1', {}, 'succeeded: on member n1'],
    ['n2', { handler: fail, filter: 200 }, 'failed: on member n2'],
    [
      'n2',
      { handler: never, interceptor: limit(new ServiceUnavailableException()) },
      'unknown: on member n2; HTTP 503',
    ],
  ])('to %s has one entry in every layout, with %j', async (target, behavior, outcome) => {
    const before = (await ofLocal()).length;
    scenario = behavior;

    for (const layout of LAYOUTS)
      await client.member.inject({
        method: 'POST',
        url: `/${layout}?target=${target}`,
        headers: { 'x-level': 'route' },
      });

    await expect
      .poll(async () => (await ofLocal()).slice(0, -before || undefined))
      .toEqual(LAYOUTS.map(() => outcome));
  });

  it('stays unknown if only the target times out', async () => {
    let calls = 0;
    const onTarget = limit(new ServiceUnavailableException());
    scenario = { handler: never, interceptor: (next) => (++calls === 2 ? onTarget(next) : next) };

    await client.member.inject({
      method: 'POST',
      url: `/${LAYOUTS[0]}?target=n2`,
      headers: { 'x-level': 'global' },
    });

    await expect.poll(async () => (await ofLocal())[0]).toBe('unknown: on member n2; HTTP 503');
  });

  it('runs for a token only if it names this member', async () => {
    const { headers, outcomes } = await newActor();
    scenario = {};
    const send = (target: string) =>
      client.member.inject({
        listener: 'core',
        method: 'POST',
        url: `/${LAYOUTS[0]}?target=${target}`,
        headers,
      });

    expect((await send('n2')).statusCode).toBe(400);
    await send('n1');

    await expect.poll(outcomes).toEqual(['succeeded']);
  });
});

describe('a change', () => {
  const [layout] = LAYOUTS;

  it('is on disk before its handler runs', async () => {
    const { name, post } = await newActor();
    scenario = { handler: () => readFileSync(join(client.member.stateDir, 'audit.json'), 'utf8') };

    expect(await (await post(layout)).text()).toContain(`"actor":"${name}"`);
  });

  it('with a malformed body fails', async () => {
    const { post, outcomes } = await newActor();
    scenario = {};

    await post(layout, { headers: { 'content-type': 'application/json' }, body: '{' });

    await expect.poll(outcomes).toEqual(['failed: HTTP 400']);
  });

  it('is admitted if an earlier guard supplies the credential', async () => {
    const { headers, post, outcomes } = await newActor();
    scenario = {
      guard: (context) => !!Object.assign(context.switchToHttp().getRequest().headers, headers),
    };

    const { status } = await post(layout, { level: 'global', headers: { authorization: 'Own' } });

    expect(status).toBe(201);
    await expect.poll(outcomes).toEqual(['succeeded']);
  });

  it('does not start after its failure was recorded', async () => {
    const { post, outcomes } = await newActor();
    let late;
    const interceptor = (next) => ((late = next), fail());
    scenario = { interceptor, handler: () => expect.unreachable() };
    await post(layout);
    await expect.poll(outcomes).toEqual(['failed: HTTP 409']);

    await expect(lastValueFrom(late)).rejects.toThrow('was not started');
  });

  it('gets its real outcome after the client has disconnected', async () => {
    const { post, outcomes } = await newActor();
    const leaving = new AbortController();
    const guard = (context) => {
      scenario.handler = () => (
        leaving.abort(),
        once(context.switchToHttp().getResponse().raw, 'close').then(nextTurn).then(nextTurn)
      );
      return true;
    };
    scenario = { guard };

    await expect(post(layout, { signal: leaving.signal })).rejects.toThrow('aborted');

    await expect.poll(outcomes).toEqual(['succeeded']);
  });

  it('stays unknown if its stream fails', async () => {
    const { post, outcomes } = await newActor();
    const progress = new Readable({ read: () => undefined });
    progress.push('started');
    scenario = { handler: () => progress };
    const response = await post(layout);

    progress.destroy(new Error('The storage does not respond'));

    await expect(response.text()).rejects.toThrow('terminated');
    await expect.poll(() => client.member.logs(10)).toMatch(/'audit', .*'unknown' }$/);
    expect(await outcomes()).toEqual(['unknown']);
  });

  it('fails, and its response breaks, if it throws after the first bytes', async () => {
    const { post, outcomes } = await newActor();
    const { promise: isReceived, resolve } = Promise.withResolvers<void>();
    const guard = (context) => {
      scenario.handler = async () => {
        context.switchToHttp().getResponse().raw.write('part');
        await isReceived;
        throw new Error('The storage does not respond');
      };
      return true;
    };
    scenario = { guard };
    const response = await post(layout);

    resolve();

    await expect(response.text()).rejects.toThrow('terminated');
    await expect.poll(outcomes).toEqual(['failed: HTTP 500']);
  });

  it('is finished if the client disconnects before the first chunk of a generator', async () => {
    const { post } = await newActor();
    const leaving = new AbortController();
    scenario = {
      async *handler() {
        leaving.abort();
        yield await never();
      },
    };

    await expect(post(layout, { signal: leaving.signal })).rejects.toThrow('aborted');

    await expect.poll(() => client.member.logs(10)).toMatch(/'audit', .*'unknown' }$/);
  });
});
