/** How to replace a certificate while the members still trust each other. */
import { MANAGEMENT_CERTIFICATE } from '../../http/servers/management-certificate.js';
import { inConsole } from './console-repair.js';
import { formatList, microctl, reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import type { ReportedCertificate } from './reported-certificate.js';

export const RENEW_CLUSTER = 'certificates renew --cluster';

export type Repair = Pick<Finding, 'repair' | 'console'>;

export function rotationOf(
  facts: Facts,
  { name, renewable }: Pick<ReportedCertificate, 'name' | 'renewable'>,
  member: string,
): Repair {
  if (name === 'server')
    return { repair: `On ${member}, run: microctl certificates renew`, console: null };
  if (name !== 'cluster') return replacement(facts, [name], member);
  if (renewable !== true) {
    const command = microctl(facts, 'certificates set cluster CERTIFICATE KEY');
    return { repair: `Run: ${command}`, console: null };
  }
  return {
    repair: `Run: ${microctl(facts, RENEW_CLUSTER)}`,
    console: inConsole('rotate-cluster-certificate', 'Rotate the cluster certificate'),
  };
}

/**
 * The console installs only the certificates that browsers see.
 *
 * @param member where to run the commands; empty for any member
 */
export function replacement(facts: Facts, servers: readonly string[], member: string): Repair {
  const commandsFor = (names: readonly string[]): string => {
    const commands = names
      .map((name) => `certificates set ${name} CERTIFICATE KEY`)
      .map((command) => (member === '' ? microctl(facts, command) : `microctl ${command}`));
    return `${member === '' ? 'Run' : `On ${member}, run`}: ${commands.join('; then run: ')}`;
  };
  const certificates = reportersOf(facts).flatMap(({ report }) => report.certificates);
  const others = servers.filter(
    (name) =>
      name !== MANAGEMENT_CERTIFICATE && !certificates.some((it) => it.name === name && it.public),
  );
  const advice = `Install a new certificate${others.length > 0 ? `. ${commandsFor(others)}` : ''}`;
  return {
    repair: commandsFor(servers),
    console: others.length < servers.length ? inConsole('install-certificate', advice) : null,
  };
}

/** Puts a sentence before both forms of a repair. */
export function withPreface(sentence: string, { repair, console: offered }: Repair): Repair {
  return {
    repair: `${sentence}. ${repair}`,
    console: offered && { ...offered, advice: `${sentence}. ${offered.advice ?? repair}` },
  };
}

/** For example `the servers "management" and "api"`. */
export function serversNamed(names: readonly string[]): string {
  return `the server${names.length === 1 ? '' : 's'} ${formatList(names.map((name) => `"${name}"`))}`;
}
