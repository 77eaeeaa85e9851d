import { describe, expect, it } from 'vitest';
import { databaseStatus, type LifecycleState } from '../../cluster/member/lifecycle.js';
import { zeroTime } from '../../protocol/time.js';
import { checkUpgrade } from './check-upgrade.js';
import { diagnose } from './diagnose.js';
import { healthy, machine, report, reported, row, unreachable } from './facts.fixture.js';
import type { MemberFacts } from './facts.js';
import type { MemberReport } from './report.js';

const NEWER = { schema_external_version: 2 };

function closed(state: LifecycleState) {
  return (number: number, release: Partial<MemberReport> = NEWER): MemberFacts => {
    const database = { database_open: false, database_status: databaseStatus(state).text };
    return machine(number, reported(report(number, { ...release, version: '2', ...database })));
  };
}

const starting = closed({ name: 'starting' });
const waiting = closed({ name: 'waiting', blockedBy: ['c3'] });
const failed = closed({ name: 'waiting', blockedBy: [], failure: 'update 2 cannot be applied' });

describe('an upgrade in progress', () => {
  it('produces only a warning for each remaining member', () => {
    const facts = healthy({
      table: [row(1, NEWER), row(2), row(3)],
      members: [waiting(1), machine(2), machine(3)],
    });
    expect(diagnose(facts)).toMatchObject(
      ['c2', 'c3'].map((member) => ({
        severity: 'warning',
        member,
        repair: `On ${member}, install the new release and restart its daemon. Upgrade one member at a time`,
      })),
    );
  });

  it.each([
    [
      'a member does a dry run of its migrations',
      [row(1), row(2), row(3)],
      [starting(1), machine(2), machine(3)],
    ],
    [
      'the last member applies them',
      [row(1, NEWER), row(2, NEWER), row(3, NEWER)],
      [waiting(1), waiting(2), starting(3)],
    ],
  ])('tells the operator to wait while %s', (_when, table, members) => {
    expect(diagnose(healthy({ table, members }))).toMatchObject([
      { severity: 'warning', repair: 'Wait, then run the doctor again' },
    ]);
  });

  it('is critical when it waits for a lost member and no member serves', () => {
    const facts = healthy({
      table: [row(1, NEWER), row(2, NEWER), row(3)],
      members: [waiting(1), waiting(2), machine(3, unreachable)],
    });
    expect(checkUpgrade(facts)).toEqual([
      {
        severity: 'critical',
        check: 'versions',
        member: 'c3',
        problem:
          'The upgrade is waiting for c3, which has 1 application migration and 6 framework migrations; the new release has 2 application migrations and 6 framework migrations',
        repair:
          'On c3, install the new release and start its daemon; if the machine is lost: microctl --state-dir /var/lib/x cluster remove c3 --force',
        console: expect.objectContaining({ actions: [{ kind: 'remove-member', target: 'c3' }] }),
      },
    ]);
  });

  it('that changes only API extensions waits for members on the old release', () => {
    const more = { extensions: ['items', 'more'] };
    const facts = healthy({
      table: [row(1, more), row(2), row(3, more)],
      members: [waiting(1, more), machine(2), waiting(3, more)],
    });
    expect(diagnose(facts)).toMatchObject([
      {
        severity: 'warning',
        member: 'c2',
        repair: 'On c2, install the new release and restart its daemon',
      },
    ]);
  });

  it('does not wait for a member whose join is incomplete', () => {
    const halfJoined = { role: 'PENDING', last_heartbeat: zeroTime() };
    const facts = healthy({
      table: [row(1, NEWER), row(2), row(3, halfJoined)],
      members: [waiting(1), machine(2), machine(3, unreachable)],
    });
    expect(checkUpgrade(facts)).toMatchObject([{ member: 'c2' }]);
  });

  it('is not continued while the only member with the new release is down', () => {
    const facts = healthy({
      table: [row(1), row(2), row(3, NEWER)],
      members: [machine(1), machine(2), machine(3, unreachable)],
    });
    expect(checkUpgrade(facts)).toEqual([]);
  });

  it('is not reported when all members have the same release', () => {
    expect(checkUpgrade(healthy())).toEqual([]);
    expect(checkUpgrade(healthy({ table: undefined }))).toEqual([]);
  });
});

describe('a failed upgrade', () => {
  it('has one finding, which says to roll back', () => {
    expect(diagnose(healthy({ members: [machine(1), failed(2), machine(3)] }))).toMatchObject([
      {
        severity: 'critical',
        member: 'c2',
        repair:
          'Roll back: install the previous release on c2, and restart its daemon. Do not upgrade c1 and c3',
      },
    ]);
  });

  it('is rolled back on every upgraded member, with the failed one last', () => {
    const facts = healthy({
      table: [row(1), row(2, NEWER), row(3)],
      members: [failed(1), waiting(2), machine(3)],
    });
    expect(diagnose(facts).map(({ repair }) => repair)).toEqual([
      'Roll back: install the previous release on c2 and c1, and restart their daemons one at a time, in this order. Do not upgrade c3',
    ]);
  });

  describe('that made the local daemon exit', () => {
    const ended = { daemonError: 'it does not exist', failedUpdates: { internal: 6, external: 2 } };

    it('is detected from the state directory', () => {
      const facts = healthy({
        ...ended,
        members: [machine(1, unreachable), machine(2), machine(3)],
      });
      expect(diagnose(facts)).toMatchObject([
        { member: 'c1', repair: expect.stringMatching(/^Roll back/) },
        { check: 'quorum' },
      ]);
    });

    it('is not rolled back after other members have applied the migration', () => {
      const upgraded = [2, 3].map((number) => machine(number, reported(report(number, NEWER))));
      const facts = healthy({ ...ended, members: [machine(1, unreachable), ...upgraded] });
      expect(diagnose(facts)).toMatchObject([{ check: 'daemon' }, { check: 'quorum' }]);
    });
  });
});

describe('the rollout of an update file', () => {
  const upgrade = { schemas: [], rollout: '2.0.0' };
  const old = machine(3, reported(report(3, { upgrade })));
  const repair = expect.stringContaining('microctl --state-dir /var/lib/x update status');
  const running = { severity: 'info', problem: 'An update to 2.0.0 is running', repair };

  it.each([
    ['waits', waiting(1)],
    ['serves', machine(1, reported(report(1, { ...NEWER, version: '2', features: ['audit'] })))],
  ])('replaces the manual steps while the upgraded member %s', (_state, upgraded) => {
    const table = [row(1, NEWER), row(2), row(3)];
    const facts = healthy({ table, members: [upgraded, machine(2), old] });
    expect(diagnose(facts)).toMatchObject([running]);
  });

  it('does not hide a failed migration', () => {
    expect(diagnose(healthy({ members: [machine(1), failed(2), old] }))).toMatchObject([
      { severity: 'critical', member: 'c2', repair },
      running,
    ]);
  });
});

it.each([
  [false, 'info'],
  [true, 'warning'],
])('reports what SCHEMA_UPDATE waits for (overdue: %s)', (overdue, severity) => {
  const deferral = { reason: 'c3 is not ready', overdue };
  const members = [
    machine(1),
    machine(2, reported(report(2, { schema_update: deferral }))),
    machine(3),
  ];
  expect(diagnose(healthy({ members }))).toMatchObject([
    { severity, member: 'c2', problem: 'The automatic upgrade of c2 is waiting: c3 is not ready' },
  ]);
});
