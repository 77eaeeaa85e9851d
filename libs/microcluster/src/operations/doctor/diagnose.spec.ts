import { describe, expect, it } from 'vitest';
import { diagnose } from './diagnose.js';
import {
  certificate,
  healthy,
  machine,
  NOW,
  otherCertificate,
  report,
  reported,
  row,
  unreachable,
} from './facts.fixture.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import type { MemberReport } from './report.js';

const members = (first = machine(1), second = machine(2), third = machine(3)) => ({
  members: [first, second, third],
});
const nodes = report(1).nodes;
const DAY = 24 * 60 * 60 * 1_000;

interface Case {
  readonly when: string;
  readonly facts: Facts;
  /** The expected findings. Each lists only the fields that the case is about. */
  readonly found: readonly Partial<Finding>[];
}

/** A report with generated certificates that expire in `ms`. */
const expiring = (number: number, ms: number) =>
  report(number, {
    certificates: report(number).certificates.map((it) => ({
      ...it,
      not_after: new Date(NOW.getTime() + ms),
      renewable: true,
    })),
  });
const rejecting = (number: number, skewMs: number) => ({
  ...machine(number, { kind: 'forbidden', reason: 'not authorized' }),
  clock: { skewMs, uncertaintyMs: 500 },
});

const unresolved = { kind: 'unreachable', reason: 'no answer', isUnresolved: true } as const;

/** A cluster in which `c1` reports these facts about its database process, and omits the optional ones. */
function withDatabaseProcess(changes: Partial<MemberReport['database_process']>): Facts {
  const process = {
    library: 'dqlite',
    unresponsive_seconds: 0,
    not_applying_seconds: 0,
    stall_restarts: 0,
    seconds_since_stall_restart: 0,
    ...changes,
  };
  return healthy(members(machine(1, reported(report(1, { database_process: process })))));
}

const cases: readonly Case[] = [
  {
    when: 'the leader has stopped applying committed entries',
    facts: withDatabaseProcess({ not_applying_seconds: 5 }),
    found: [
      {
        severity: 'critical',
        check: 'database',
        problem:
          'The leader c1 has not applied a committed entry for 5 s, so no write can complete',
      },
    ],
  },
  {
    when: 'a database process was restarted because it had stopped applying',
    facts: withDatabaseProcess({ stall_restarts: 1, last_stall_cause: 'not-applying' }),
    found: [{ severity: 'warning', problem: expect.stringContaining('had stopped applying') }],
  },
  {
    when: 'a database process was restarted because it did not respond',
    facts: withDatabaseProcess({ stall_restarts: 1 }),
    found: [{ severity: 'warning', problem: expect.stringContaining('did not respond') }],
  },
  {
    when: 'this machine has lost its address, and so reaches no member',
    facts: healthy(
      members(
        machine(1, reported(report(1, { lost_address: 'it is gone' }))),
        machine(2, unreachable),
        machine(3, unreachable),
      ),
    ),
    found: [{ severity: 'critical', check: 'address', member: 'c1' }],
  },
  {
    when: 'the other members cannot reach this one',
    facts: healthy({ unreachableFrom: ['c2'] }),
    found: [
      {
        severity: 'critical',
        check: 'address',
        problem: expect.stringMatching(/^c2 cannot reach c1/),
      },
    ],
  },
  {
    when: 'DNS is down, and the daemon still reaches one of the other members',
    facts: healthy({
      table: [row(1), row(2), row(3, { status: 'UNREACHABLE' })],
      ...members(machine(1), machine(2, unresolved), machine(3, unresolved)),
    }),
    found: [
      { severity: 'warning', check: 'address', member: 'c2' },
      {
        severity: 'warning',
        check: 'daemon',
        member: 'c3',
        problem: expect.stringContaining('2 of 3 voters'),
      },
    ],
  },
  {
    when: 'the member table is empty',
    facts: healthy({ table: [] }),
    found: [
      { severity: 'critical', check: 'membership', repair: expect.stringMatching(/^Restart the/) },
    ],
  },
  {
    when: 'the local daemon is down and two of three members respond',
    facts: healthy({ daemonError: 'connection refused', ...members(machine(1, unreachable)) }),
    found: [
      {
        severity: 'critical',
        check: 'daemon',
        member: 'c1',
        repair:
          "Start the daemon's service, or the application itself with the state directory /var/lib/x",
      },
      { severity: 'warning', check: 'quorum', problem: expect.stringContaining('2 of 3 voters') },
    ],
  },
  {
    when: 'two of three are down',
    facts: healthy(members(machine(1), machine(2, unreachable), machine(3, unreachable))),
    found: [
      {
        severity: 'critical',
        check: 'quorum',
        repair: expect.stringMatching(/^On c2 or c3, run: microctl doctor\. .* edit --help$/),
      },
      { severity: 'warning', check: 'daemon', repair: expect.stringMatching(/is running$/) },
      { severity: 'warning', check: 'daemon', member: 'c3' },
    ],
  },
  {
    when: 'two of three are down, and no leader can provide the Raft configuration',
    facts: healthy({
      table: undefined,
      lastNodes: nodes,
      ...members(
        machine(1, reported(report(1, { leader: '', nodes: [] }))),
        machine(2, unreachable),
        machine(3, unreachable),
      ),
    }),
    found: [
      {
        severity: 'critical',
        check: 'quorum',
        repair: expect.stringMatching(/Only if you have confirmed .* edit --help$/),
      },
      { severity: 'warning', check: 'daemon', repair: expect.stringMatching(/is running$/) },
      { severity: 'warning', check: 'daemon', member: 'c3' },
    ],
  },
  {
    when: 'the only voter is down, and the doctor runs on a spare',
    facts: healthy({
      table: undefined,
      lastNodes: nodes
        .slice(0, 2)
        .map((node, at) => (at === 0 ? { ...node, role: 'spare' } : node)),
      members: [
        machine(1, reported(report(1, { leader: '', nodes: [] }))),
        machine(2, unreachable),
      ],
    }),
    found: [
      {
        severity: 'critical',
        check: 'quorum',
        repair: expect.stringMatching(/Only if you have confirmed .* restore a backup/),
      },
      { severity: 'warning', check: 'daemon', member: 'c2' },
    ],
  },
  {
    when: 'one of three is lost, and the local daemon is only stopped',
    facts: healthy({
      table: undefined,
      lastNodes: nodes,
      daemonError: 'connection refused',
      ...members(
        machine(1, unreachable),
        machine(2, unreachable),
        machine(3, reported(report(3, { leader: '', nodes: [] }))),
      ),
    }),
    found: [
      { severity: 'critical', check: 'daemon', member: 'c1' },
      {
        severity: 'critical',
        check: 'quorum',
        repair: 'Start the daemon on c1 and c2, and check the network between the members',
      },
      { severity: 'warning', check: 'daemon', member: 'c2' },
    ],
  },
  {
    when: 'a database is not open yet, while other members serve',
    facts: healthy(
      members(
        machine(
          1,
          reported(
            report(1, { database_open: false, database_status: 'Database is still starting' }),
          ),
        ),
      ),
    ),
    found: [{ severity: 'warning', check: 'database', member: 'c1' }],
  },
  {
    when: 'the daemon has no cluster',
    facts: healthy({ self: undefined, table: undefined, members: [] }),
    found: [
      {
        severity: 'warning',
        problem: 'The daemon is running, but it is not a member of a cluster',
        repair: expect.stringContaining('init NAME ADDRESS --bootstrap'),
      },
    ],
  },
  {
    when: 'a member is not in the Raft configuration',
    facts: healthy({
      table: [row(1), row(2), row(3), row(1, { name: 'c4', address: '10.0.0.4:1' })],
    }),
    found: [
      { severity: 'critical', check: 'trust', member: 'c1', problem: 'c1 does not trust c4' },
      { severity: 'critical', check: 'trust', member: 'c2' },
      { severity: 'critical', check: 'trust', member: 'c3' },
      {
        severity: 'warning',
        check: 'membership',
        member: 'c4',
        repair: 'Run: microctl --state-dir /var/lib/x cluster remove c4 --force',
      },
    ],
  },
  {
    when: 'a member is joining',
    facts: healthy({
      table: [
        row(1),
        row(2),
        row(3),
        row(1, { name: 'c4', address: '10.0.0.4:1', role: 'PENDING' }),
      ],
    }),
    found: [{ severity: 'warning', check: 'membership', member: 'c4' }],
  },
  {
    when: 'a Raft node is not in the member table',
    facts: healthy(
      members(
        machine(
          1,
          reported(
            report(1, { nodes: [...nodes, { id: 9n, address: '10.0.0.9:1', role: 'spare' }] }),
          ),
        ),
      ),
    ),
    found: [
      {
        severity: 'warning',
        check: 'membership',
        repair:
          'Run: microctl --state-dir /var/lib/x cluster remove NAME --address 10.0.0.9:1 --force',
      },
    ],
  },
  {
    when: 'heartbeats have stopped',
    facts: healthy({
      table: [row(1), row(2), row(3, { last_heartbeat: new Date(NOW.getTime() - 600_000) })],
    }),
    found: [{ check: 'membership', member: 'c3', problem: expect.stringContaining('600 s old') }],
  },
  {
    when: 'a trust store lacks a member',
    facts: healthy(
      members(
        machine(1),
        machine(2, reported(report(2, { trusted: report(2).trusted.slice(0, 2) }))),
      ),
    ),
    found: [
      {
        severity: 'critical',
        check: 'trust',
        member: 'c2',
        problem: 'c2 does not trust c3',
        repair: 'Run: microctl --state-dir /var/lib/x doctor --fix',
        fix: {
          kind: 'trust-add',
          at: '10.0.0.2:8443',
          member: { name: 'c3', address: '10.0.0.3:8443', certificate: row(3).certificate },
        },
      },
    ],
  },
  {
    when: 'a trust store has an entry for a non-member',
    facts: healthy(
      members(
        machine(
          1,
          reported(
            report(1, {
              trusted: [
                ...report(1).trusted,
                { name: 'ghost', address: '10.0.0.9:1', fingerprint: 'a' },
              ],
            }),
          ),
        ),
      ),
    ),
    found: [
      {
        severity: 'critical',
        check: 'trust',
        member: 'c1',
        fix: { kind: 'trust-remove', at: '10.0.0.1:8443', name: 'ghost' },
      },
    ],
  },
  {
    when: 'an unnamed Raft node does not respond',
    facts: healthy({
      members: [
        ...healthy({}).members,
        { name: '', address: '10.0.0.4:8443', response: unreachable },
      ],
      table: [row(1), row(2), row(3)],
    }),
    found: [
      {
        severity: 'warning',
        check: 'daemon',
        member: '',
        problem: '10.0.0.4:8443 does not respond: nothing listens there',
        repair: "On 10.0.0.4:8443, check the network and start the daemon's service",
      },
    ],
  },
  {
    when: 'a member has a different certificate than it joined with',
    facts: healthy({ table: [row(1), row(2), row(3, { certificate: otherCertificate })] }),
    found: [
      {
        severity: 'critical',
        check: 'certificates',
        member: 'c3',
        problem: expect.stringContaining('differs from the one in the member table'),
      },
      {
        check: 'trust',
        member: 'c1',
        problem: 'The trust store of c1 lists c3 with a different certificate',
      },
      { check: 'trust', member: 'c2' },
      { check: 'trust', member: 'c3' },
    ],
  },
  {
    when: 'certificates expire, and the cluster certificates differ',
    facts: healthy(
      members(
        machine(
          1,
          reported(
            report(1, {
              certificates: [
                { ...certificate(), name: 'extra', not_after: new Date(NOW.getTime() - DAY) },
                { ...certificate(), name: 'cluster', not_after: new Date(NOW.getTime() + 5 * DAY) },
              ],
            }),
          ),
        ),
      ),
    ),
    found: [
      {
        severity: 'critical',
        member: '',
        problem:
          'The members present different cluster certificates: c1 eeeeeeeeeeee; c2 and c3 ffffffffffff',
      },
      {
        severity: 'critical',
        member: 'c1',
        problem: 'The extra certificate of c1 expired on 2026-05-31 and is no longer trusted',
      },
      {
        severity: 'warning',
        member: 'c1',
        problem: 'The cluster certificate of c1 expires in 5 days, on 2026-06-06',
        repair: 'Run: microctl --state-dir /var/lib/x certificates set cluster CERTIFICATE KEY',
      },
    ],
  },
  {
    when: 'the server and cluster certificates have expired',
    facts: healthy(
      members(
        machine(
          1,
          reported(
            report(1, {
              certificates: report(1).certificates.map((candidate) => ({
                ...candidate,
                not_after: new Date(NOW.getTime() - DAY),
              })),
            }),
          ),
        ),
      ),
    ),
    found: [
      {
        severity: 'critical',
        member: '',
        problem: 'The cluster certificate expired on 2026-05-31 and is no longer trusted',
        repair: expect.stringMatching(/copy its cluster.crt.*Otherwise stop all daemons/),
      },
      {
        severity: 'critical',
        member: 'c1',
        problem: 'The member certificate of c1 expired on 2026-05-31 and is no longer trusted',
        repair: expect.stringMatching(/^Check the clocks first(?!.*remove).*certificates renew$/i),
      },
    ],
  },
  {
    when: 'the members reject each other because all certificates have expired',
    facts: healthy(
      members(machine(1, reported(expiring(1, -DAY))), rejecting(2, 0), rejecting(3, 0)),
    ),
    found: [{ check: 'certificates' }, { check: 'certificates' }],
  },
  {
    when: 'a member in 1970 rejects this one',
    facts: healthy(members(machine(1), rejecting(2, -NOW.getTime()))),
    found: [
      {
        check: 'clocks',
        member: 'c2',
        problem: "The clock of c2 is 20606 days behind this machine's",
      },
    ],
  },
  {
    when: 'the local clock is past the expiry of the certificates, unlike the other clocks',
    facts: healthy(
      members(
        machine(1, reported(expiring(1, -DAY))),
        rejecting(2, -90 * DAY),
        rejecting(3, -90 * DAY),
      ),
    ),
    found: [
      {
        check: 'clocks',
        member: 'c1',
        problem: "The clock of this machine is 90 days ahead of the other members'",
      },
      { severity: 'info' },
      { severity: 'info' },
    ],
  },
  {
    when: 'an earlier release has generated the certificates',
    facts: healthy(
      members(
        machine(1, reported(expiring(1, 900 * DAY))),
        machine(2, reported(expiring(2, 800 * DAY))),
      ),
    ),
    found: [
      {
        severity: 'info',
        problem: expect.stringMatching(/^Member certificates.*: c1 and c2; .* by 2028-08-09$/),
        repair: expect.stringMatching(/run: microctl certificates renew$/),
      },
      { severity: 'info', repair: expect.stringMatching(/certificates renew --cluster$/) },
    ],
  },
  {
    when: 'a private key is readable by other users',
    facts: healthy({ exposedKeys: ['/var/lib/x/server.key'] }),
    found: [
      {
        severity: 'critical',
        check: 'certificates',
        repair: 'Run: chmod 600 /var/lib/x/server.key',
        fix: { kind: 'restrict-key', path: '/var/lib/x/server.key' },
      },
    ],
  },
  {
    when: 'keys have been exposed and are still in use',
    facts: healthy(
      members(
        machine(
          1,
          reported(
            report(1, {
              exposed_keys: [
                { name: 'server', how: 'file', detail: '/var/lib/x/server.key' },
                { name: 'extra', how: 'file', detail: '/var/lib/x/certificates/extra.crt' },
                { name: 'cluster', how: 'removed', detail: 'c4' },
                { name: 'cluster', how: 'left', detail: 'c5' },
              ],
            }),
          ),
        ),
        machine(
          2,
          reported(
            report(2, {
              exposed_keys: [
                { name: 'server', how: 'table', detail: 'c2' },
                { name: 'server', how: 'left', detail: 'c6' },
                { name: 'cluster', how: 'removed', detail: 'c4' },
              ],
            }),
          ),
        ),
      ),
    ),
    found: [
      {
        severity: 'warning',
        member: '',
        problem: expect.stringMatching(/^c4 had the cluster key and did not confirm/),
        repair: 'Run: microctl --state-dir /var/lib/x certificates renew --cluster',
      },
      {
        severity: 'warning',
        member: 'c1',
        problem: expect.stringContaining('was readable by other users in /var/lib/x/server.key'),
        repair: 'On c1, run: microctl certificates renew',
      },
      { member: 'c1', repair: 'On c1, run: microctl certificates set extra CERTIFICATE KEY' },
      {
        member: 'c2',
        problem: expect.stringContaining('in the member table, and therefore in backups'),
      },
      {
        member: 'c2',
        problem: expect.stringContaining('when c6 was removed, so that member had a copy'),
        repair: 'On c2, run: microctl certificates renew',
      },
      {
        severity: 'info',
        problem: expect.stringMatching(/^c5 had the cluster key and deleted it/),
      },
    ],
  },
  {
    when: 'a local key was exposed, and the local daemon is down',
    facts: healthy({
      ...members(machine(1, unreachable)),
      recordedKeys: [{ name: 'server', how: 'file', detail: '/var/lib/x/server.key' }],
    }),
    found: [
      { check: 'daemon' },
      { check: 'certificates', member: 'c1', repair: 'On c1, run: microctl certificates renew' },
    ],
  },
  {
    when: 'other users can write to the trust store',
    facts: healthy({
      insecurePaths: [
        { path: '/var/lib/x/truststore', writers: 'Every user of this machine', mode: '777' },
      ],
    }),
    found: [
      {
        severity: 'critical',
        check: 'trust',
        member: 'c1',
        repair: 'Check for unexpected files, then run: chmod go-w /var/lib/x/truststore',
      },
    ],
  },
  {
    when: 'releases differ',
    facts: healthy(
      members(
        machine(
          1,
          reported(
            report(1, {
              version: '2.0.0',
              schema_external_version: 2,
              extensions: [],
              engine: 'sqlite',
            }),
          ),
        ),
      ),
    ),
    found: [
      { severity: 'critical', check: 'engine' },
      {
        severity: 'warning',
        problem:
          'The members have different schema versions (c1: 2 application migrations and 6 framework migrations; c2 and c3: 1 application migration and 6 framework migrations)',
      },
      {
        severity: 'warning',
        problem: 'The members have different API extensions (c1: none; c2 and c3: items)',
      },
      {
        severity: 'info',
        problem: 'The members have different versions (c1: 2.0.0; c2 and c3: 1.0.0)',
      },
    ],
  },
  {
    when: 'the clock skew exceeds the request latency',
    facts: healthy(
      members(
        machine(1),
        machine(2, reported(report(2), -90_000, 20)),
        machine(3, reported(report(3), 4_000, 3_000)),
      ),
    ),
    found: [
      {
        severity: 'critical',
        check: 'clocks',
        member: 'c2',
        problem: "The clock of c2 is 90.0 s behind this machine's",
      },
    ],
  },
  {
    when: 'disks are almost full',
    facts: healthy(
      members(
        machine(1, reported(report(1, { disk_free: 500 * 2 ** 20 }))),
        machine(2, reported(report(2, { disk_free: 2 ** 20 }))),
        machine(3, reported(report(3, { disk_free: 0, disk_total: 0 }))),
      ),
    ),
    found: [
      { severity: 'critical', check: 'disk', member: 'c2' },
      {
        severity: 'warning',
        check: 'disk',
        member: 'c1',
        problem: expect.stringContaining('500 MiB free of 102400 MiB'),
      },
    ],
  },
  {
    when: 'disks have some space, but not enough for their members',
    facts: healthy(
      members(
        machine(1, reported(report(1, { disk_free: 2 ** 31, rejected_write_size: 2 ** 32 }))),
        machine(2, reported(report(2, { disk_free: 2 ** 31, disk_full: true }))),
        machine(3, reported(report(3, { disk_free: 2 ** 31, database_size: 2 ** 32 }))),
      ),
    ),
    found: [
      { severity: 'critical', member: 'c2', problem: expect.stringContaining('it rejects writes') },
      {
        severity: 'warning',
        member: 'c1',
        problem: expect.stringContaining('4096 MiB did not fit'),
      },
      { severity: 'warning', member: 'c3', problem: expect.stringContaining('size of 4096 MiB') },
    ],
  },
  {
    when: 'members report no capacity',
    facts: healthy(
      members(
        ...[1, 2, 3].map((at) =>
          machine(at, reported(report(at, { disk_needed: 2 ** 20, disk_capacity: 0 }))),
        ),
      ),
    ),
    found: [],
  },
  {
    when: 'the database has reached the limit of two disks',
    facts: healthy(
      members(
        ...[400, 420, 600].map((mib, at) =>
          machine(
            at + 1,
            reported(
              report(at + 1, {
                disk_needed: 418 * 2 ** 20,
                disk_capacity: mib * 2 ** 20,
                disk_limit_reached: true,
              }),
            ),
          ),
        ),
      ),
    ),
    found: [
      {
        severity: 'critical',
        member: '',
        problem: expect.stringContaining('inserts are rejected'),
      },
      {
        severity: 'warning',
        member: 'c1',
        problem: expect.stringMatching(/needs 418 MiB .* c1 has 400 MiB/),
      },
      {
        severity: 'warning',
        member: 'c2',
        repair: expect.stringContaining('give c2 more disk space'),
      },
    ],
  },
  ...[
    { size: 244, free: 243, isSuggested: true },
    { size: 244, free: 100, isSuggested: false },
    { size: 2, free: 1.9, isSuggested: false },
  ].map(({ size, free, isSuggested }) => {
    const sizes = { database_size: size * 2 ** 20, database_free: free * 2 ** 20 };
    const repair = expect.stringMatching(/run: microctl .* database compact$/);
    return {
      when: `${free} MiB of a database of ${size} MiB are free`,
      facts: healthy(members(...[1, 2, 3].map((at) => machine(at, reported(report(at, sizes)))))),
      found: isSuggested ? [{ severity: 'info' as const, member: '', repair }] : [],
    };
  }),
  {
    when: 'members reject the request or have no report endpoint',
    facts: healthy(
      members(
        machine(1),
        machine(2, { kind: 'forbidden', reason: 'not authorized' }),
        machine(3, { kind: 'no-report', version: '3.1.0' }),
      ),
    ),
    found: [
      { severity: 'critical', check: 'trust', member: 'c2' },
      { severity: 'info', check: 'versions', member: 'c3' },
    ],
  },
  {
    when: 'the daemon is down and nothing else is known',
    facts: healthy({
      self: undefined,
      daemonError: 'it does not exist',
      table: undefined,
      members: [],
    }),
    found: [{ severity: 'critical', check: 'daemon', member: '' }],
  },
];

describe('the doctor', () => {
  it('finds nothing wrong with a healthy cluster', () => {
    expect(diagnose(healthy())).toEqual([]);
  });

  it.each(cases)('reports the expected findings when $when', ({ facts, found }) => {
    expect(diagnose(facts)).toEqual(found.map((finding) => expect.objectContaining(finding)));
  });

  it('puts a split first, and omits the advice that would discard the other side', () => {
    const other = machine(3, { kind: 'forbidden', reason: 'not authorized' });
    const facts = healthy({
      members: [machine(1, reported(report(1, { disk_free: 0 }))), machine(2), other],
      otherSide: [{ ...other, isRecovered: true }],
    });
    expect(diagnose(facts).map(({ check }) => check)).toEqual(['split', 'disk']);
  });

  it('lists a cause before its consequences', () => {
    const starting = report(1, { disk_free: 0, database_open: false });
    const members = [
      machine(1, reported(starting)),
      machine(2, unreachable),
      machine(3, unreachable),
    ];
    const checks = diagnose(healthy({ members })).map(({ check }) => check);
    expect(checks).toEqual(['disk', 'quorum', 'database', 'daemon', 'daemon']);
  });

  it('delimits every command, so that the console can offer to copy it', () => {
    for (const { repair } of cases.flatMap(({ facts }) => diagnose(facts))) {
      expect(repair).not.toMatch(/(?<!: |")microctl |(?<![Rr]un: )(?:chmod|timedatectl|npm) /);
      expect(repair).not.toMatch(/: microctl [^;.]*(?:, | (?:and|on|or|then) )/);
    }
  });

  it('links every repair whose command the console has, and omits that command there', () => {
    const command = /microctl [^;.]*(?:remove \w+ --force|tokens add|doctor --fix|renew --cluster)/;
    for (const finding of cases.flatMap(({ facts }) => diagnose(facts))) {
      expect(finding).toHaveProperty('console');
      expect(finding.console?.advice ?? finding.repair).not.toMatch(command);
    }
  });

  it('gives a repair with every finding', () => {
    for (const { facts } of cases) {
      for (const { problem, repair } of diagnose(facts)) {
        expect(problem).toMatch(/^\S.*[^.]$/s);
        expect(repair).toMatch(/^\S.*[^.]$/s);
      }
    }
  });
});
