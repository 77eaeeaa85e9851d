/** `livez`, `readyz` and the Terminus indicator, in a complete application. */
import { Controller, Get } from '@nestjs/common';
import { HealthCheck, HealthCheckService, TerminusModule } from '@nestjs/terminus';
import { expect, it } from 'vitest';
import { Daemon } from '../../cluster/member/daemon.js';
import {
  AllowedBeforeInit,
  CoreApi,
  RawResponse,
  ServeUnix,
} from '../../http/access/decorators.js';
import { TestApplication } from '../../module/application.fixture.js';
import { Health } from './health.js';
import { LoadBalancerDrain } from './load-balancer-drain.js';
import { MicroclusterHealthIndicator } from './microcluster.health-indicator.js';

@CoreApi()
@ServeUnix()
@AllowedBeforeInit()
@RawResponse()
@Controller('healthz')
class HealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly member: MicroclusterHealthIndicator,
  ) {}

  @Get() @HealthCheck() check() {
    return this.health.check([
      () => this.member.isReady(),
      () => this.member.isLive('member-live'),
    ]);
  }
}

const terminus = {
  imports: [TerminusModule.forRoot({ logger: false })],
  controllers: [HealthController],
  providers: [MicroclusterHealthIndicator],
};

it('an uninitialized daemon is live but not ready, and reports why', async () => {
  await using started = await TestApplication.start();
  const live = await started.app.inject('/core/1.0/livez');
  expect(live.json()).toMatchObject({
    status_code: 200,
    metadata: {
      status: 'ok',
      checks: [{ name: 'daemon' }, { name: 'event-loop' }, { name: 'database-process' }],
    },
  });
  const ready = await started.app.inject('/core/1.0/readyz');
  expect(ready.statusCode).toBe(503);
  expect(ready.json()).toMatchObject({
    type: 'error',
    error_code: 503,
    error: expect.stringContaining(
      'The daemon is not ready: database: Database is not yet initialized',
    ),
    metadata: {
      status: 'failed',
      checks: expect.arrayContaining([
        { name: 'daemon', status: 'ok', reason: 'the daemon has started' },
      ]),
    },
  });
});

it('a member is ready, and is live but not ready during shutdown', async () => {
  await using started = await TestApplication.start();
  await started.bootstrap();
  const ready = await started.app.inject('/core/1.0/readyz');
  expect(ready.json()).toMatchObject({ status_code: 200, metadata: { status: 'ok' } });
  expect(ready.body).toMatch(/the certificate \\"\w+\\" is the first to expire/);
  await started.app.get(Daemon).stop();
  // The report is cached for half a second.
  await expect
    .poll(async () => (await started.app.inject('/core/1.0/readyz')).json())
    .toMatchObject({ error: expect.stringContaining('daemon: the daemon is shutting down') });
  expect((await started.app.inject('/core/1.0/livez')).statusCode).toBe(200);
});

it('leaderz passes on a leader, which then keeps serving while its shutdown fails the probes', async () => {
  await using started = await TestApplication.start();
  const statusOf = async (probe) => (await started.app.inject(`/core/1.0/${probe}`)).statusCode;
  expect(await statusOf('leaderz')).toBe(503);
  await started.bootstrap();
  await expect.poll(() => statusOf('leaderz')).toBe(200);

  void started.app.get(LoadBalancerDrain).drain();
  await expect.poll(() => Promise.all(['leaderz', 'readyz'].map(statusOf))).toEqual([503, 503]);
  expect((await started.app.inject('/core/1.0/cluster')).statusCode).toBe(200);
});

it('a shutdown does not wait for a load balancer that has never asked for the leader', async () => {
  await using started = await TestApplication.start();
  await started.bootstrap();
  await started.app.inject('/core/1.0/readyz');
  const drain = started.app.get(LoadBalancerDrain);
  await drain.drain();
  expect(drain.hasBegun).toBe(false);
});

it('concurrent readiness checks share one report', async () => {
  await using started = await TestApplication.start();
  const health = started.app.get(Health);
  expect(health.ready()).toBe(health.ready());
  await health.ready();
});

it('the Terminus indicator reports the checks', async () => {
  await using started = await TestApplication.start({}, terminus);
  const before = await started.app.inject('/healthz');
  expect(before.statusCode).toBe(503);
  expect(before.json()).toMatchObject({
    status: 'error',
    error: {
      microcluster: {
        status: 'down',
        message: expect.stringContaining('Database is not yet initialized'),
      },
    },
    info: { 'member-live': { status: 'up', checks: { daemon: 'the daemon is responding' } } },
  });
  await started.bootstrap();
  await expect.poll(async () => (await started.app.inject('/healthz')).statusCode).toBe(200);
});
