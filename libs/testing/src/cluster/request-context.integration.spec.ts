/** Work that outlives a request does not run in that request's async context, where a tracer keeps its span. */
import { AsyncLocalStorage, createHook, executionAsyncResource } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { IncomingMessage } from 'node:http';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Module } from '@nestjs/common';
import { OnHeartbeat, OnPostBootstrap } from '@microcluster/nest';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ItemsAppModule } from '../items.fixture.js';
import { TestCluster } from './index.js';

const REQUEST_START = 'http.server.request.start';

interface Span {
  readonly request: string;
}

const tracer = new AsyncLocalStorage<Span>();
const spans: Span[] = [];

function startSpan(message: unknown): void {
  const { request }: { readonly request?: unknown } = Object(message);
  if (!(request instanceof IncomingMessage)) return;
  const span = { request: `${request.method} ${request.url}` };
  spans.push(span);
  tracer.enterWith(span);
}

class HookSpans {
  static bootstrap: (Span | undefined)[] = [];
  static readonly heartbeats: (Span | undefined)[] = [];

  @OnPostBootstrap() bootstrapped(): void {
    HookSpans.bootstrap = [tracer.getStore()];
  }

  @OnHeartbeat() heartbeat(): void {
    HookSpans.heartbeats.push(tracer.getStore());
  }
}

@Module({ imports: [ItemsAppModule], providers: [HookSpans] })
class TracedModule {}

beforeAll(() => subscribe(REQUEST_START, startSpan));
afterAll(() => {
  unsubscribe(REQUEST_START, startSpan);
  tracer.disable();
});

async function afterHeartbeats(cluster: TestCluster, count: number): Promise<void> {
  const target = HookSpans.heartbeats.length + count;
  await cluster.until(() => HookSpans.heartbeats.length >= target);
}

it.each([
  { engine: 'sqlite', members: 1 },
  { engine: 'dqlite', members: 2 },
] as const)('no callback runs in a finished request on $engine', async ({ engine, members }) => {
  await using cluster = await TestCluster.create(TracedModule, { members, daemon: { engine } });
  const { client } = cluster.member(members);
  // Each of these starts something long-lived: connections, a listener, a timer or the database process.
  await Promise.all([1, 2, 3].map(() => client.request('GET', '/1.0/items')));
  await client.request('PATCH', '/core/1.0/daemon/config', {
    query: { restart: 'true' },
    body: { 'failure-domain': 7, servers: { 'additional-api': { address: await freeAddress() } } },
  });
  await client.request('POST', '/core/control/certificate');
  const finished = new Set(spans.filter(({ request }) => !request.includes('/heartbeat')));
  await afterHeartbeats(cluster, 2);

  const leaks = new Set<string>();
  const hook = createHook({
    before() {
      const span = tracer.getStore();
      if (span === undefined || !finished.has(span)) return;
      const resource = executionAsyncResource();
      const callback = Reflect.get(resource, '_onTimeout')?.name ?? '';
      // Node caches the Date header for up to a second, with a timer in the context of the response that needed it.
      if (callback === 'resetCache') return;
      leaks.add(`${resource.constructor.name} ${callback} in ${span.request}`);
    },
  }).enable();
  try {
    await client.request('GET', '/1.0/items');
    await afterHeartbeats(cluster, 3);
  } finally {
    hook.disable();
  }

  expect([...leaks]).toEqual([]);
  expect(new Set(HookSpans.heartbeats)).toEqual(new Set([undefined]));
  expect(HookSpans.bootstrap).toEqual([undefined]);
});
