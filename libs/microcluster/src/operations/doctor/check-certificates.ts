/** Checks that certificates are valid and consistent across members. */
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { clusterTimeOf } from './check-clocks.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import {
  abbreviatedList,
  formatList,
  microctl,
  reportersOf,
  type Reporter,
} from './fact-queries.js';
import type { ReportedCertificate } from './reported-certificate.js';

const DAY_MS = 24 * 60 * 60 * 1_000;
/** The doctor warns this long before a certificate expires. */
const EXPIRY_WARNING_MS = 30 * DAY_MS;

export const RENEW_CLUSTER = 'certificates renew --cluster';

export function checkCertificates(facts: Facts): Finding[] {
  const reporters = reportersOf(facts);
  const holders = holdersOf(facts);
  return [
    ...holders.flatMap((holder) => validity(facts, holder)),
    ...identities(facts, reporters),
    ...clusterCertificate(facts, reporters),
    ...renewals(facts, holders),
    ...browserSupport(facts, reporters),
  ];
}

/** Whether the local member or cluster certificate is outside its dates, so that no other member can be trusted. */
export function hasInvalidDates(facts: Facts): boolean {
  const own = holdersOf(facts).find(({ name }) => name === facts.self?.name)?.certificates ?? [];
  return own.some(
    ({ name, not_before: from, not_after: to }) =>
      ['server', 'cluster'].includes(name) && (facts.now < from || facts.now > to),
  );
}

interface Holder {
  readonly name: string;
  readonly skewMs: number;
  readonly certificates: readonly ReportedCertificate[];
}

/** A daemon with expired certificates may have exited, so its files take the place of its report. */
function holdersOf(facts: Facts): Holder[] {
  const { self, certificates = [] } = facts;
  const holders = reportersOf(facts).map(({ name, skewMs, report }) => ({
    ...report,
    name,
    skewMs,
  }));
  if (self === undefined || holders.some(({ name }) => name === self.name)) return holders;
  return [{ name: self.name, skewMs: 0, certificates }, ...holders];
}

function validity(facts: Facts, { name: member, certificates, skewMs }: Holder): Finding[] {
  // Use the cluster's time, so that a wrong local clock does not lead to the advice for an expired certificate.
  const now = clusterTimeOf(facts).earliest;
  return certificates.flatMap((certificate): Finding[] => {
    const { name, fingerprint, not_before: from, not_after: to } = certificate;
    const what = `The ${certificateLabel(name)} certificate of ${member}`;
    const finding = { check: 'certificates', member, severity: 'critical' } as const;
    if (fingerprint === '') {
      const repair = manualRotation(facts, certificate, member);
      return [{ ...finding, problem: `${what} cannot be read`, repair }];
    }
    if (now > to.getTime()) {
      const problem = `${what} expired on ${dayOf(to)} and is no longer trusted`;
      const repair = `Check the clocks first: they say ${dayOf(new Date(now))}. ${manualRotation(facts, certificate, member)}`;
      return [{ ...finding, problem, repair }];
    }
    if (facts.now.getTime() + skewMs < from.getTime()) {
      const problem = `${what} is not valid until ${from.toISOString()}`;
      return [{ ...finding, problem, repair: `Correct the clock of ${member}` }];
    }
    if (now + EXPIRY_WARNING_MS > to.getTime()) {
      const days = Math.ceil((to.getTime() - now) / DAY_MS);
      const problem = `${what} expires in ${days} days, on ${dayOf(to)}`;
      const repair = rotationCommand(facts, certificate, member);
      return [{ ...finding, severity: 'warning', problem, repair }];
    }
    return [];
  });
}

/** Recommends replacing the ten-year certificates of earlier releases, long before `validity` warns about them. */
function renewals(facts: Facts, holders: readonly Holder[]): Finding[] {
  const soon = clusterTimeOf(facts).earliest + EXPIRY_WARNING_MS;
  return ['server', 'cluster'].flatMap((name): Finding[] => {
    const found = holders.flatMap(({ name: member, certificates }) =>
      certificates
        .filter((it) => it.name === name && it.renewable === true && it.not_after.getTime() >= soon)
        .map((certificate) => ({ member, certificate })),
    );
    const [first] = found.toSorted((a, b) => +a.certificate.not_after - +b.certificate.not_after);
    if (first === undefined) return [];
    const members = found.map(({ member }) => member);
    const which = name === 'server' ? `: ${abbreviatedList(members)}` : '';
    const subject = name === 'server' ? 'Member certificates were' : 'The cluster certificate was';
    const where = members.length === 1 ? first.member : 'each of these members, one at a time';
    return [
      {
        severity: 'info',
        check: 'certificates',
        member: '',
        problem: `${subject} generated for only ten years${which}; the cluster needs an operator by ${dayOf(first.certificate.not_after)}`,
        repair: `A renewed certificate does not expire. ${rotationCommand(facts, first.certificate, where)}`,
      },
    ];
  });
}

/** The members usually present the same certificate, so they share one finding. */
function browserSupport(facts: Facts, reporters: readonly Reporter[]): Finding[] {
  const findings = new Map<string, Finding>();
  for (const { name, report } of reporters) {
    for (const { server, kind, problem, advice } of report.browser_problems) {
      const text = `The certificate of the server "${server}": ${problem}`;
      findings.set(text, {
        // A private root CA that is left out looks the same as a missing intermediate one.
        severity: kind === 'incomplete' ? 'info' : 'warning',
        check: 'certificates',
        member: findings.has(text) ? '' : name,
        problem: text,
        repair: `${advice.replace(/^./, (first) => first.toUpperCase())}. To return to the self-signed certificate, run: ${microctl(facts, `certificates reset ${server}`)}`,
      });
    }
  }
  return [...findings.values()];
}

/** How to rotate a certificate while the members still trust each other. */
export function rotationCommand(
  facts: Facts,
  { name, renewable }: Pick<ReportedCertificate, 'name' | 'renewable'>,
  member: string,
): string {
  switch (name) {
    case 'cluster':
      return `Run: ${microctl(facts, renewable ? RENEW_CLUSTER : 'certificates set cluster CERTIFICATE KEY')}`;
    case 'server':
      return `On ${member}, run: microctl certificates renew`;
    default:
      return `On ${member}, run: microctl certificates set ${name} CERTIFICATE KEY`;
  }
}

/**
 * How to replace an expired or unreadable certificate. The other members reject it, so online rotation is impossible.
 */
function manualRotation(facts: Facts, certificate: ReportedCertificate, member: string): string {
  if (facts.members.length < 2) return rotationCommand(facts, certificate, member);
  switch (certificate.name) {
    case 'cluster':
      return (
        `If another member has a valid one, copy its cluster.crt and cluster.key to ${member}, and restart that daemon. ` +
        'Otherwise stop all daemons, put the same new cluster.crt and cluster.key into the state directory of every member, and start them'
      );
    case 'server':
      // The other members reject the local one, so it cannot know whether their certificates are valid.
      return member === facts.self?.name
        ? 'On another member, run: microctl doctor. If its certificate has expired too, set all clocks to a day before the ' +
            'first expiry, and correct them again after the next step. On each member, run: microctl certificates renew'
        : `Remove ${member}, then join it again with a new certificate: ` +
            `${microctl(facts, `cluster remove ${member} --force`)}`;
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

export function fingerprintOrEmpty(pem: string): string {
  try {
    return fingerprintOf(pem);
  } catch {
    return '';
  }
}

function dayOf(date: Date): string {
  return date.toISOString().slice(0, 10);
}
