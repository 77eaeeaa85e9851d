import { describe, expect, it } from 'vitest';
import {
  decideLive,
  decideReady,
  decideReplication,
  decideWaiting,
  type ReadyFacts,
  type WaitingFacts,
} from './decide-health.js';
import { failuresOf, healthReport } from './health-report.js';

const NOW = new Date('2030-01-01T00:00:00Z');
const healthy: ReadyFacts = {
  isShuttingDown: false,
  hasStarted: true,
  database: { open: true, text: 'Database is online' },
  leader: { kind: 'succeeded', value: '10.0.0.1:8443' },
  query: { kind: 'succeeded', value: 1.2 },
  isListening: true,
  certificates: {
    kind: 'succeeded',
    value: [
      { name: 'server', expires: new Date('2039-01-01T00:00:00Z') },
      { name: 'cluster', expires: new Date('2031-01-01T00:00:00Z') },
    ],
  },
  now: NOW,
};

describe('readiness', () => {
  it('is ok with a reason for every check', () => {
    expect(healthReport(decideReady(healthy))).toEqual({
      status: 'ok',
      checks: [
        { name: 'daemon', status: 'ok', reason: 'the daemon has started' },
        { name: 'database', status: 'ok', reason: 'Database is online' },
        { name: 'leader', status: 'ok', reason: 'the leader is 10.0.0.1:8443' },
        { name: 'query', status: 'ok', reason: 'the leader responded to a query in 2 ms' },
        { name: 'disk', status: 'ok', reason: 'no full disk blocks writes' },
        {
          name: 'listener',
          status: 'ok',
          reason: "the Core API is listening at the member's address",
        },
        {
          name: 'certificates',
          status: 'ok',
          reason: 'the certificate "cluster" is the first to expire, on 2031-01-01T00:00:00.000Z',
        },
      ],
    });
  });

  it.each<[string, Partial<ReadyFacts>, string]>([
    ['is shutting down', { isShuttingDown: true }, 'daemon: the daemon is shutting down'],
    ['has a full disk', { fullDisk: 'it is full' }, 'disk: it is full'],
    ['is starting', { hasStarted: false }, 'daemon: the daemon is still starting'],
    [
      'has no database',
      {
        database: { open: false, text: 'Database is not yet initialized' },
        leader: { kind: 'skipped' },
        query: { kind: 'skipped' },
      },
      'database: Database is not yet initialized; leader: not checked, because the database is not open; query: not checked, because the database is not open',
    ],
    [
      'has no leader',
      { leader: { kind: 'succeeded', value: '' } },
      'leader: this member cannot reach a leader, and may itself be cut off; run "microctl doctor" here and on another member',
    ],
    [
      'gets no response from the database',
      {
        leader: { kind: 'failed', reason: 'no response within 2000 ms' },
        query: { kind: 'failed', reason: 'no response within 2000 ms' },
      },
      'leader: no response within 2000 ms; this member cannot reach a leader, and may itself be cut off; run "microctl doctor" here and on another member; query: no response within 2000 ms',
    ],
    [
      'is not listening',
      { isListening: false },
      "listener: the Core API is not listening at the member's address",
    ],
    [
      'has an expired certificate',
      { certificates: { kind: 'succeeded', value: [{ name: 'cluster', expires: NOW }] } },
      'certificates: the certificate "cluster" expired on 2030-01-01T00:00:00.000Z; rotate it',
    ],
    [
      'has invalid certificate files',
      { certificates: { kind: 'failed', reason: 'the file api.key is missing' } },
      'certificates: the file api.key is missing',
    ],
  ])('fails while the daemon %s', (_when, facts, failures) => {
    const report = healthReport(decideReady({ ...healthy, ...facts }));
    expect(report.status).toBe('failed');
    expect(failuresOf(report)).toBe(failures);
  });
});

describe('liveness', () => {
  const eventLoop = { delayMs: 4_999, timeoutMs: 5_000 };

  it.each(['running', 'restarting', 'starting', 'stopping', 'stopped', undefined] as const)(
    'is ok while the database process is %s, which its supervisor handles',
    (databaseProcess) => {
      expect(healthReport(decideLive({ databaseProcess, eventLoop })).status).toBe('ok');
    },
  );

  it('fails when the database process could not be started', () => {
    const report = healthReport(decideLive({ databaseProcess: 'failed', eventLoop }));
    expect(failuresOf(report)).toBe('database-process: the database process could not be started');
  });

  it.each([
    [{ notApplyingMs: 29_000 }, undefined],
    [{ notApplyingMs: 30_000 }, 'it has not applied a committed entry for 30 s'],
    [{ unresponsiveMs: 30_000 }, 'it has not responded for 30 s'],
  ])('fails after half of the stall timeout: %o', (stall, reason) => {
    const none = { unresponsiveMs: 0, timeoutMs: 60_000, restarts: 0, msSinceRestart: undefined };
    const stalls = { ...none, ...stall };
    const { checks } = healthReport(decideLive({ databaseProcess: 'running', stalls, eventLoop }));
    expect(checks.find(({ status }) => status !== 'ok')?.reason).toBe(
      reason && `${reason}, and is restarted after 60 s`,
    );
  });

  it('fails when the event loop was blocked', () => {
    const stalled = { delayMs: 5_000, timeoutMs: 5_000 };
    const report = healthReport(decideLive({ databaseProcess: 'running', eventLoop: stalled }));
    expect(failuresOf(report)).toBe(
      'event-loop: it was blocked for 5.0 s, longer than 5 s; check for long computations and synchronous calls',
    );
  });
});

describe('a member that is waiting for an upgrade', () => {
  const waiting: WaitingFacts = {
    database: { text: 'Database is waiting' },
    unavailable: { kind: 'succeeded', value: [] },
  };

  it('lets a rollout continue while all members are online', () => {
    expect(healthReport(decideWaiting(waiting)).status).toBe('ok');
  });

  it.each<[string, Partial<WaitingFacts>, string]>([
    [
      'its migrations have failed',
      { database: { text: 'update 2 cannot be applied', hasFailedUpdate: true } },
      'upgrade: update 2 cannot be applied',
    ],
    [
      'another member is unavailable',
      { unavailable: { kind: 'succeeded', value: ['10.0.0.2:8443'] } },
      'members: offline or stopping: 10.0.0.2:8443',
    ],
    [
      'it cannot reach a leader',
      { unavailable: { kind: 'failed', reason: 'no response within 2000 ms' } },
      'members: no response within 2000 ms',
    ],
  ])('halts a rollout if %s', (_, change, failures) => {
    expect(failuresOf(healthReport(decideWaiting({ ...waiting, ...change })))).toBe(failures);
  });
});

it.each([
  { behind: 'c', isWaiting: false, failing: 'c' },
  { behind: 'a', isWaiting: false, failing: 'a' },
  { behind: 'abc', isWaiting: false, failing: 'bc' },
  { behind: 'c', isWaiting: true, failing: 'abc' },
])('halts a rollout for a lag: %o', ({ behind, isWaiting, failing }) => {
  const lag = { role: 'voter', lag_ms: 9_000, missing_bytes: 0, loading_snapshot: false };
  const lagging = behind.split('').map((address) => ({ address, ...lag }));
  const fails = (self: string) =>
    decideReplication({ self, leader: 'a', isWaiting, lagging }).length > 0;
  expect(['a', 'b', 'c'].filter(fails).join('')).toBe(failing);
});
