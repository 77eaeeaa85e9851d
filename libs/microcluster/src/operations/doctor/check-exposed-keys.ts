/** Checks that key files are private, and that no compromised key is still in use. */
import { shellWord } from '../../protocol/operator-input/typed-word.js';
import { replacement, rotationOf, serversNamed, withPreface } from './certificate-repairs.js';
import { certificateLabel } from './check-certificates.js';
import { inConsole } from './console-repair.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import type { MemberReport } from './report.js';
import { abbreviatedList, microctl, reportersOf } from './fact-queries.js';

type Exposed = MemberReport['exposed_keys'][number];

/** An exposed key is reported until it is rotated, even if its file has since been secured. */
export function checkExposedKeys(facts: Facts): Finding[] {
  const reporters = reportersOf(facts);
  const reported = reporters.flatMap(({ name, report }) =>
    report.exposed_keys.map((key) => ({ member: name, key })),
  );
  const keys = reported.map(({ key }) => key);
  const localName = facts.self?.name ?? '';
  const hasLocalReport = reporters.some(({ name }) => name === localName);
  const recorded = hasLocalReport
    ? []
    : facts.recordedKeys.map((key) => ({ member: localName, key }));
  return [
    ...facts.exposedKeys.map((path): Finding => ({
      severity: 'critical',
      check: 'certificates',
      member: facts.self?.name ?? '',
      problem: `Users other than the daemon's account can read the private key ${path}`,
      repair: `Run: chmod 600 ${shellWord(path)}`,
      console: inConsole('repair', 'Make the file readable only by its owner'),
      fix: { kind: 'restrict-key', path },
    })),
    ...[...reported, ...recorded].flatMap(({ member, key }) =>
      exposedKeyFindings(facts, member, key),
    ),
    ...knownToFormerMembers(facts, keys),
    ...serverKeysOfFormerMembers(facts, keys),
  ];
}

function exposedKeyFindings(
  facts: Facts,
  member: string,
  { name, how, detail }: Exposed,
): Finding[] {
  const isCommon = name !== 'server' && how !== 'file' && how !== 'table';
  if (isCommon) return [];
  const where = describeExposure(how, detail);
  return [
    {
      severity: 'warning',
      check: 'certificates',
      member,
      problem:
        `The private key of the ${certificateLabel(name)} certificate of ${member} ${where}; anyone with a copy can use it until ` +
        'it is rotated',
      ...rotationOf(facts, { name, renewable: true }, member),
    },
  ];
}

function describeExposure(how: string, detail: string): string {
  if (how === 'file') return `was readable by other users in ${detail}`;
  if (how === 'table') return 'was stored in the member table, and therefore in backups';
  return `was also the cluster key when ${detail} was removed, so that member had a copy`;
}

/** Every member reports the same exposures of the cluster key, so they are merged. */
function knownToFormerMembers(facts: Facts, keys: readonly Exposed[]): Finding[] {
  const namesOf = (wanted: string) => [
    ...new Set(
      keys
        .filter(({ name, how }) => name === 'cluster' && how === wanted)
        .map(({ detail }) => detail),
    ),
  ];
  const removed = namesOf('removed');
  const left = namesOf('left').filter((name) => !removed.includes(name));
  const finding = { check: 'certificates', member: '' } as const;
  const rotation = rotationOf(facts, { name: 'cluster', renewable: true }, '');
  const found: Finding[] = [];
  if (removed.length > 0) {
    const problem =
      `${abbreviatedList(removed)} had the cluster key and did not confirm deleting it when removed; anyone with ` +
      'a copy can impersonate a member';
    found.push({ ...finding, severity: 'warning', problem, ...rotation });
  }
  if (left.length > 0) {
    const problem =
      `${abbreviatedList(left)} had the cluster key and deleted it when removed; if a copy may still exist, ` +
      'rotate the cluster certificate';
    found.push({ ...finding, severity: 'info', problem, ...rotation });
  }
  return found;
}

/** A rotation of the cluster certificate leaves these keys in place. Servers with the same former holders share a finding. */
function serverKeysOfFormerMembers(facts: Facts, keys: readonly Exposed[]): Finding[] {
  const kept = keys.filter(
    ({ name, how }) => how === 'removed' && name !== 'cluster' && name !== 'server',
  );
  const holdersOf = (server: string): string =>
    abbreviatedList([...new Set(kept.flatMap((it) => (it.name === server ? it.detail : [])))]);
  const groups = Map.groupBy(new Set(kept.map(({ name }) => name)), holdersOf);
  return Array.from(groups, ([holders, servers]) => {
    const { repair, console: offered } = withPreface(
      'Get a certificate for a new key, and have the old one revoked. A renewal with the same key does not help',
      replacement(facts, servers, ''),
    );
    const resets = servers.map((name) => microctl(facts, `certificates reset ${name}`));
    return {
      severity: 'warning',
      check: 'certificates',
      member: '',
      problem:
        `${holders} may still have the private key of ${serversNamed(servers)}, because the removal ` +
        'could not confirm its deletion; anyone with a copy can impersonate the cluster to clients',
      repair: `${repair}. To return to the default certificate instead, run: ${resets.join('; then run: ')}`,
      console: offered,
    };
  });
}
