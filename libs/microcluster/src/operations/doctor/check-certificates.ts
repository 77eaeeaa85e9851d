/** Checks that certificates are valid and consistent across members. */
import { capitalize } from '../../errors/hints.js';
import { MANAGEMENT_CERTIFICATE } from '../../http/servers/management-certificate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import {
  replacement,
  rotationOf,
  serversNamed,
  withPreface,
  type Repair,
} from './certificate-repairs.js';
import { clusterTimeOf } from './check-clocks.js';
import { inConsole, removalInConsole } from './console-repair.js';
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

export function checkCertificates(facts: Facts): Finding[] {
  const reporters = reportersOf(facts);
  const holders = holdersOf(facts);
  return [
    ...sharedCertificates(holders).flatMap((shared) => validity(facts, shared)),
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

/** A certificate with all its names, and the members that present it. */
interface SharedCertificate {
  readonly certificate: ReportedCertificate;
  readonly names: readonly string[];
  readonly holders: readonly Holder[];
}

function sharedCertificates(holders: readonly Holder[]): SharedCertificate[] {
  const all = holders.flatMap((holder) =>
    holder.certificates.map((certificate) => ({ holder, certificate })),
  );
  const groups = Map.groupBy(all, ({ holder, certificate: { name, fingerprint } }) =>
    JSON.stringify(
      name === 'server' || fingerprint === ''
        ? [name, holder.name]
        : [name === 'cluster', fingerprint],
    ),
  );
  return [...groups.values()].flatMap((group) =>
    group.slice(0, 1).map(({ certificate }) => ({
      certificate,
      names: [...new Set(group.map((it) => it.certificate.name))],
      holders: [...new Set(group.map(({ holder }) => holder))],
    })),
  );
}

function validity(facts: Facts, { certificate, names, holders }: SharedCertificate): Finding[] {
  // Use the cluster's time, so that a wrong local clock does not lead to the advice for an expired certificate.
  const now = clusterTimeOf(facts).earliest;
  const { name, fingerprint, not_before: from, not_after: to } = certificate;
  const members = abbreviatedList(holders.map((holder) => holder.name));
  const member = holders.length === 1 ? members : '';
  const isServer = name !== 'server' && name !== 'cluster';
  const what =
    member === '' || names.length > 1
      ? `The ${isServer ? `certificate of ${serversNamed(names)}` : 'cluster certificate'}`
      : `The ${certificateLabel(name)} certificate of ${member}`;
  const rotation = isServer
    ? replacement(facts, names, member)
    : rotationOf(facts, certificate, member);
  const emergency =
    isServer || facts.members.length < 2 ? rotation : manualRotation(facts, name, members);
  const finding = { check: 'certificates', member, severity: 'critical' } as const;
  if (fingerprint === '') return [{ ...finding, problem: `${what} cannot be read`, ...emergency }];
  if (now > to.getTime()) {
    const problem = `${what} expired on ${dayOf(to)} and is no longer trusted`;
    const preface = `Check the clocks first: they say ${dayOf(new Date(now))}`;
    return [{ ...finding, problem, ...withPreface(preface, emergency) }];
  }
  const early = holders.filter(({ skewMs }) => facts.now.getTime() + skewMs < from.getTime());
  if (early.length > 0) {
    const problem = `${what} is not valid until ${from.toISOString()}`;
    const repair = `Correct the clock of ${abbreviatedList(early.map((holder) => holder.name))}`;
    return [{ ...finding, problem, repair, console: null }];
  }
  // An ACME client renews a short-lived certificate when a third of its lifetime is left.
  const mayBeAcme = certificate.public === true || name === MANAGEMENT_CERTIFICATE;
  const lifetimeMs = mayBeAcme ? to.getTime() - from.getTime() : Infinity;
  if (now + Math.min(EXPIRY_WARNING_MS, lifetimeMs / 4) > to.getTime()) {
    const days = Math.ceil((to.getTime() - now) / DAY_MS);
    const problem = `${what} expires in ${days} days, on ${dayOf(to)}`;
    return [{ ...finding, severity: 'warning', problem, ...rotation }];
  }
  return [];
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
        ...withPreface(
          'A renewed certificate does not expire',
          rotationOf(facts, first.certificate, where),
        ),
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
        repair: `${capitalize(advice)}. To return to the self-signed certificate, run: ${microctl(facts, `certificates reset ${server}`)}`,
        console: inConsole('install-certificate', capitalize(advice)),
      });
    }
  }
  return [...findings.values()];
}

/**
 * How to replace an expired or unreadable certificate of a member or the cluster. The other members reject it, so online
 * rotation is impossible.
 */
function manualRotation(facts: Facts, name: string, member: string): Repair {
  if (name === 'cluster') {
    const repair =
      `If another member has a valid one, copy its cluster.crt and cluster.key to ${member}, and restart the daemon there. ` +
      'Otherwise stop all daemons, put the same new cluster.crt and cluster.key into the state directory of every member, and start them';
    return { repair, console: null };
  }
  // The other members reject the local one, so it cannot know whether their certificates are valid.
  if (member === facts.self?.name) {
    const repair =
      'On another member, run: microctl doctor. If its certificate has expired too, set all clocks to a day before the ' +
      'first expiry, and correct them again after the next step. On each member, run: microctl certificates renew';
    return { repair, console: null };
  }
  const advice = `Remove ${member}, then join it again with a new certificate`;
  return {
    repair: `${advice}: ${microctl(facts, `cluster remove ${member} --force`)}`,
    console: removalInConsole(member, advice),
  };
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
    const advice = `Restore the previous server.crt and server.key on ${name} and restart its daemon, or remove it and join it again`;
    return [
      {
        severity: 'critical',
        check: 'certificates',
        member: name,
        problem: `The member certificate of ${name} differs from the one in the member table, so the other members reject it`,
        repair: `${advice}: ${microctl(facts, `cluster remove ${name} --force`)}`,
        console: removalInConsole(name, advice),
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
      console: null,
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
