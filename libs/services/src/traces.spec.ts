/** The OpenTelemetry spans of the application's background work. */
import { SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { describe, expect, it } from 'vitest';
import { inSpan, recordSpans } from '../../dqlite/src/spans.fixture.js';
import { Device, provider, start } from './changes/changes.fixture.js';
import { ClusterChangesModule, OnChange, Reconcile } from './changes/index.js';
import { ClusterLocksModule, Singleton } from './locks/index.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './queue/index.js';
import { ClusterSchedule, ClusterScheduleModule, OncePerCluster } from './schedule/index.js';
import { captureLog, deferred, startMember } from './services.fixture.js';

const spans = recordSpans();
const query = (_context, { db }) => db.query('SELECT * FROM log');

describe('the span of a job', () => {
  async function startQueue(handle = query, options = {}) {
    const member = await startMember({
      imports: [ClusterQueueModule.forRoot()],
      providers: [provider(JobHandler('mail', { backoffMs: 1, ...options }), handle)],
    });
    return { db: member.db, sql: member.sql, queue: member.get(JobQueue) };
  }
  /** The names of the spans that each finished attempt links to. */
  const origins = () =>
    spans
      .named('process mail')
      .filter(({ ended }) => ended)
      .flatMap(({ links }) =>
        ['request', 'later request'].filter((name) =>
          spans.named(name).some((it) => it.spanContext().spanId === links[0]?.context.spanId),
        ),
      );

  it.each(['onStart', 'onEnd'])(
    'does not fail the job if a processor throws in %s',
    async (callback) => {
      const { queue } = await startQueue(() => 'sent');
      spans.failIn(callback);
      expect(await queue.waitFor((await queue.add('mail')).id)).toBe('sent');
    },
  );

  it('starts a trace, links to its request, and contains its statements', async () => {
    const { queue } = await startQueue();
    const { id } = await inSpan('request', () => queue.add('mail'));
    await queue.waitFor(id);
    expect(spans.tree()).toEqual([
      'request',
      '  INSERT cluster_jobs',
      'process mail',
      '  SELECT log',
    ]);
    const { traceId, spanId, traceFlags } = spans.named('request')[0]?.spanContext() ?? {};
    expect(spans.named('process mail')).toMatchObject([
      {
        kind: SpanKind.CONSUMER,
        links: [{ context: { traceId, spanId, traceFlags } }],
        attributes: { 'messaging.destination.name': 'mail', 'messaging.message.id': id },
      },
    ]);
  });

  it.each<[string, number, (member) => Promise<unknown>]>([
    ['addMany()', 2, ({ queue }) => queue.addMany([{ name: 'mail' }, { name: 'mail' }])],
    ['a unique key', 1, ({ queue }) => queue.add('mail', 0, { uniqueKey: 'a' })],
    ['a delay', 1, ({ queue }) => queue.add('mail', 0, { delayMs: 1 })],
    ['a transaction', 1, ({ db, queue }) => db.transaction(() => queue.add('mail'))],
    [
      'a member',
      1,
      async ({ sql, queue }) =>
        queue.add('mail', 0, { member: (await sql('SELECT * FROM core_cluster_members'))[0].name }),
    ],
  ])('links to the request that adds it with %s', async (_way, count, add) => {
    const member = await startQueue();
    await inSpan('request', () => add(member));
    await expect.poll(origins, { interval: 5 }).toEqual(Array(count).fill('request'));
  });

  it.each([
    ['ignore', 'request'],
    ['replace', 'later request'],
  ])('links to the request whose data it has after a duplicate with %s', async (how, origin) => {
    const { queue } = await startQueue();
    await queue.pause('mail');
    for (const name of ['request', 'later request'])
      await inSpan(name, () => queue.add('mail', name, { uniqueKey: 'a', onDuplicate: how }));
    await queue.resume('mail');
    await expect.poll(origins, { interval: 5 }).toEqual([origin]);
  });

  it('records the type of each failure, and keeps its link through retries', async () => {
    captureLog();
    const { queue } = await startQueue(() => Promise.reject(new RangeError('secret')), {
      attempts: 2,
    });
    const { id } = await inSpan('request', () => queue.add('mail'));
    await expect(queue.waitFor(id)).rejects.toThrow('secret');
    await queue.retry(id);
    await expect.poll(origins, { interval: 5 }).toEqual(Array(4).fill('request'));
    expect(spans.named('process mail')[1]).toMatchObject({
      status: { code: SpanStatusCode.ERROR },
      attributes: { 'error.type': 'RangeError', 'microcluster.job.attempt': 2 },
    });
    expect(spans.text()).not.toContain('secret');
  });

  it('ends at the timeout of a handler that does not return', async () => {
    captureLog();
    const returned = deferred();
    const { queue } = await startQueue(() => returned, { attempts: 1, timeoutMs: 10 });
    await expect(queue.waitFor((await queue.add('mail')).id)).rejects.toThrow('10 ms');
    expect(spans.tree()).toEqual(['process mail JOB_TIMEOUT']);
    expect(spans.named('process mail')[0]?.links).toEqual([]);
    returned.resolve();
  });
});

it('gives scheduled runs, change handlers and reconcilers their own traces', async () => {
  const scheduled = (...method) => {
    for (const decorate of [Cron('0 0 1 1 *', { name: 'yearly' }), OncePerCluster()])
      Reflect.apply(decorate, undefined, method);
  };
  const { get, sql } = await start({
    imports: [
      ScheduleModule.forRoot(),
      ClusterScheduleModule.forRoot(),
      ClusterChangesModule.forRoot(),
    ],
    providers: [
      provider(scheduled, query, 'Reports'),
      provider(OnChange(Device), query, 'Files'),
      provider(Reconcile(Device), query, 'Devices'),
    ],
  });
  await inSpan('request', async () => {
    await sql('INSERT INTO devices DEFAULT VALUES');
    await get(ClusterSchedule).runNow('yearly');
  });
  for (const name of [
    'schedule yearly',
    'change Files.run',
    'process reconcile:devices:Devices.run',
  ])
    await expect.poll(() => spans.tree().join('\n')).toContain(`${name}\n  SELECT log`);
});

it('gives a singleton no span, because it may run for months', async () => {
  const active = deferred<unknown>();
  await startMember({
    imports: [ClusterLocksModule.forRoot()],
    providers: [provider(Singleton(), () => active.resolve(trace.getActiveSpan()))],
  });
  expect(await active).toBeUndefined();
  expect(spans.tree()).toEqual([]);
});
