/** One cause gives one finding, however many members or checks notice it. */
import { describe, expect, it } from 'vitest';
import { diagnose } from './diagnose.js';
import {
  certificate,
  healthy,
  machine,
  NOW,
  report,
  reported,
  unreachable,
} from './facts.fixture.js';
import type { MemberReport } from './report.js';

const DAY_MS = 86_400_000;
const onAll = (changes: (number: number) => Partial<MemberReport>) =>
  diagnose(
    healthy({ members: [1, 2, 3].map((at) => machine(at, reported(report(at, changes(at))))) }),
  );
const served = (name: string, days: number, fingerprint = 'a') => ({
  ...certificate(),
  name,
  fingerprint,
  not_after: new Date(NOW.getTime() + days * DAY_MS),
  ...(name === 'web' && { public: true }),
});
const INSTALL = { actions: [{ kind: 'install-certificate' }] };

describe('a certificate that all members present', () => {
  it.each([
    [5, 'warning'],
    [-5, 'critical'],
  ])('has one finding for all servers, %i days before its expiry', (days, severity) => {
    const certificates = [served('management', days), served('web', days)];
    expect(onAll(() => ({ certificates }))).toMatchObject([
      {
        severity,
        member: '',
        problem: expect.stringMatching(/^The certificate of the servers "management" and "web" /),
        repair: expect.stringMatching(/set management CERTIFICATE KEY.*set web CERTIFICATE KEY$/),
        console: INSTALL,
      },
    ]);
  });

  it.each([
    ['web', 3, 0],
    ['web', 1, 1],
    ['management', 3, 0],
    ['management', 1, 1],
  ])(
    'warns about a %s certificate for six days only when its renewal is late',
    (name, left, count) => {
      const web = { ...served(name, left), not_before: new Date(+NOW - (6 - left) * DAY_MS) };
      expect(onAll(() => ({ certificates: [web] }))).toHaveLength(count);
    },
  );

  it.each(['cluster', 'private'])('has no upload in the console if it is for %s', (name) => {
    expect(onAll(() => ({ certificates: [served(name, 5)] }))).toMatchObject([
      { member: '', console: null },
    ]);
  });

  it("differs from each member's own certificate", () => {
    const found = onAll((at) => ({ certificates: [served('management', 5, String(at))] }));
    expect(found.map(({ member }) => member)).toEqual(['c1', 'c2', 'c3']);
  });

  it('has one finding while a removed member may have its key', () => {
    const certificates = [served('management', 99), served('web', 99)];
    const exposed = ['management', 'web'].flatMap((name) => [
      { name, how: 'removed', detail: 'c4' },
      { name, how: 'left', detail: 'c5' },
    ]);
    expect(onAll(() => ({ certificates, exposed_keys: exposed }))).toMatchObject([
      {
        severity: 'warning',
        member: '',
        problem: expect.stringMatching(
          /^c4 may still have the private key .*"management" and "web"/,
        ),
        repair: expect.stringContaining('new key'),
        console: INSTALL,
      },
    ]);
  });
});

describe('a dead member', () => {
  const lost = (offline: string[]) => ({
    check: 'cache',
    severity: 'warning' as const,
    scope: 'cluster' as const,
    problem: 'Messages with secrets are lost',
    summary: 'Messages are lost',
    repair: 'Start them',
    offline,
  });
  const withFindings = (...findings: NonNullable<MemberReport['findings']>) =>
    diagnose(
      healthy({
        members: [
          machine(1, reported(report(1, { findings }))),
          machine(2),
          machine(3, unreachable),
        ],
      }),
    );

  it('has one finding, which states the consequences and offers its removal', () => {
    expect(withFindings(lost(['c3']))).toMatchObject([
      {
        member: 'c3',
        problem:
          'c3 at 10.0.0.3:8443 does not respond: nothing listens there. One more failure stops the cluster: ' +
          '2 of 3 voters online, 2 required. Messages are lost',
        console: { actions: [{ kind: 'remove-member', target: 'c3' }] },
      },
    ]);
  });

  it('does not explain a problem that also concerns a running member', () => {
    expect(withFindings(lost(['c2', 'c3'])).map(({ check }) => check)).toEqual(['daemon', 'cache']);
  });

  it('is not offered for removal without a quorum', () => {
    const members = [machine(1), machine(2, unreachable), machine(3, unreachable)];
    expect(diagnose(healthy({ members })).map((it) => it.console)).toEqual([null, null, null]);
  });
});
