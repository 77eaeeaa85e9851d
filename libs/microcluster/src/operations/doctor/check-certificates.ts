/** Checks that certificates are valid and consistent across members. */
import { fingerprintOf } from '../../state/certificates/inspect.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { formatList, microctl, reportersOf, type Reporter } from './fact-queries.js';

const DAY_MS = 24 * 60 * 60 * 1_000;
/** The doctor warns this long before a certificate expires. */
const EXPIRY_WARNING_MS = 30 * DAY_MS;

export function checkCertificates(facts: Facts): Finding[] {
  const reporters = reportersOf(facts);
  return [
    ...reporters.flatMap((reporter) => validity(facts, reporter)),
    ...identities(facts, reporters),
    ...clusterCertificate(facts, reporters),
  ];
}

function validity(facts: Facts, { name: member, report, skewMs }: Reporter): Finding[] {
  return report.certificates.flatMap((certificate): Finding[] => {
    const { name, fingerprint, not_before: from, not_after: to } = certificate;
    const what = `The ${certificateLabel(name)} certificate of ${member}`;
    const finding = { check: 'certificates', member } as const;
    const repair = rotationCommand(facts, name, member);
    const manualRepair = manualRotation(facts, name, member);
    if (fingerprint === '') {
      return [
        {
          ...finding,
          severity: 'critical',
          problem: `${what} cannot be read`,
          repair: manualRepair,
        },
      ];
    }
    const now = facts.now.getTime();
    if (now > to.getTime()) {
      const problem = `${what} expired on ${dayOf(to)} and is no longer trusted`;
      return [{ ...finding, severity: 'critical', problem, repair: manualRepair }];
    }
    if (now + skewMs < from.getTime()) {
      const problem = `${what} is not valid until ${from.toISOString()}`;
      const clock = `Correct the clock of ${member}`;
      return [{ ...finding, severity: 'critical', problem, repair: clock }];
    }
    if (now + EXPIRY_WARNING_MS > to.getTime()) {
      const days = Math.ceil((to.getTime() - now) / DAY_MS);
      const problem = `${what} expires in ${days} days, on ${dayOf(to)}`;
      return [{ ...finding, severity: 'warning', problem, repair }];
    }
    return [];
  });
}

/** How to rotate a certificate while the members still trust each other. */
function rotationCommand(facts: Facts, certificate: string, member: string): string {
  switch (certificate) {
    case 'cluster':
      return `Run: ${microctl(facts, 'certificates set cluster CERTIFICATE KEY')}`;
    case 'server':
      return `On ${member}, run: microctl certificates renew`;
    default:
      return `On ${member}, run: microctl certificates set ${certificate} CERTIFICATE KEY`;
  }
}

/**
 * How to replace an expired or unreadable certificate. The other members reject it, so online rotation is impossible.
 */
function manualRotation(facts: Facts, certificate: string, member: string): string {
  if (facts.members.length < 2) return rotationCommand(facts, certificate, member);
  switch (certificate) {
    case 'cluster':
      return 'Stop all daemons, put the same new cluster.crt and cluster.key into the state directory of every member, and start them';
    case 'server':
      return (
        `Remove ${member}, then join it again with a new certificate: ` +
        `${microctl(facts, `cluster remove ${member} --force`)}`
      );
    default:
      return rotationCommand(facts, certificate, member);
  }
}

/** The word for a certificate in a finding. Reports name the member certificate `server`, after its file. */
export function certificateLabel(name: string): string {
  return name === 'server' ? 'member' : name;
}

/** Each member certificate must match the one in the member table, which the other members trust. */
function identities(facts: Facts, reporters: readonly Reporter[]): Finding[] {
  return reporters.flatMap(({ name, report }): Finding[] => {
    const row = facts.table?.find((member) => member.name === report.name);
    const server = report.certificates.find((certificate) => certificate.name === 'server');
    if (row === undefined || server === undefined || server.fingerprint === '') return [];
    if (fingerprintOrEmpty(row.certificate) === server.fingerprint) return [];
    return [
      {
        severity: 'critical',
        check: 'certificates',
        member: name,
        problem: `The member certificate of ${name} differs from the one in the member table, so the other members reject it`,
        repair:
          `Restore the previous server.crt and server.key on ${name} and restart its daemon, or remove it and ` +
          `join it again: ${microctl(facts, `cluster remove ${name} --force`)}`,
      },
    ];
  });
}

/** All members must present the same cluster certificate. */
function clusterCertificate(facts: Facts, reporters: readonly Reporter[]): Finding[] {
  const holders = new Map<string, string[]>();
  for (const { name, report } of reporters) {
    const presented = report.certificates.find((certificate) => certificate.name === 'cluster');
    if (presented === undefined) continue;
    holders.set(presented.fingerprint, [...(holders.get(presented.fingerprint) ?? []), name]);
  }
  if (holders.size < 2) return [];
  const groups = [...holders.entries()].map(
    ([fingerprint, names]) => `${formatList(names)} ${fingerprint.slice(0, 12)}`,
  );
  return [
    {
      severity: 'critical',
      check: 'certificates',
      member: '',
      problem: `The members present different cluster certificates: ${groups.join('; ')}`,
      repair: `Set it again: ${microctl(facts, 'certificates set cluster cluster.crt cluster.key')}`,
    },
  ];
}

function fingerprintOrEmpty(pem: string): string {
  try {
    return fingerprintOf(pem);
  } catch {
    return '';
  }
}

function dayOf(date: Date): string {
  return date.toISOString().slice(0, 10);
}
