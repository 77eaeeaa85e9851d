/** The facts of a healthy three-member cluster, which tests modify. */
import type { ClusterMember } from '../../protocol/schemas.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import type { Facts, MemberResponse, MemberFacts } from './facts.js';
import type { MemberReport } from './report.js';

export const NOW = new Date('2026-06-01T12:00:00Z');
const YEAR_MS = 365 * 24 * 60 * 60 * 1_000;
const GIB = 2 ** 30;

const certificates = await Promise.all(
  ['c1', 'c2', 'c3', 'other'].map((commonName) => generateKeyPair({ commonName })),
);
const certificateOf = (number: number) => certificates[number - 1]?.certificate ?? '';
export const otherCertificate = certificateOf(4);

const ROLE = 'voter';
const addressOf = (number: number) => `10.0.0.${number}:8443`;

/** The row of member `c<number>`. */
export function row(number: number, changes: Partial<ClusterMember> = {}): ClusterMember {
  return {
    name: `c${number}`,
    address: addressOf(number),
    certificate: certificateOf(number),
    role: ROLE,
    schema_internal_version: 6,
    schema_external_version: 1,
    last_heartbeat: NOW,
    status: 'ONLINE',
    extensions: ['items'],
    secret: '',
    ...changes,
  };
}

/** The report of member `c<number>`. */
export function report(number: number, changes: Partial<MemberReport> = {}): MemberReport {
  return {
    name: `c${number}`,
    address: addressOf(number),
    version: '1.0.0',
    time: NOW,
    database_open: true,
    database_status: 'Database is online',
    engine: 'dqlite',
    node_responds: true,
    placement: { voters: 3, witness: false, failure_domain: '0' },
    schema_internal_version: 6,
    schema_external_version: 1,
    extensions: ['items'],
    trusted: [1, 2, 3].map((member) => ({
      name: `c${member}`,
      address: addressOf(member),
      fingerprint: fingerprintOf(certificateOf(member)),
    })),
    leader: addressOf(1),
    nodes: [1, 2, 3].map((member) => ({
      id: 2n ** 60n + BigInt(member),
      address: addressOf(member),
      role: ROLE,
    })),
    certificates: [
      { ...certificate(), name: 'server', fingerprint: fingerprintOf(certificateOf(number)) },
      { ...certificate(), name: 'cluster', fingerprint: 'f'.repeat(64) },
    ],
    browser_problems: [],
    exposed_keys: [],
    disk_free: 50 * GIB,
    disk_total: 100 * GIB,
    ...changes,
  };
}

/** A certificate that is valid for several more years. */
export function certificate(): MemberReport['certificates'][number] {
  return {
    name: 'server',
    fingerprint: 'e'.repeat(64),
    not_before: new Date(NOW.getTime() - YEAR_MS),
    not_after: new Date(NOW.getTime() + 9 * YEAR_MS),
  };
}

/** A response that contains a report. */
export function reported(of: MemberReport, skewMs = 0, uncertaintyMs = 5): MemberResponse {
  return { kind: 'report', report: of, skewMs, uncertaintyMs };
}

/** Member `c<number>`, which is healthy by default. */
export function machine(number: number, response = reported(report(number))): MemberFacts {
  return { name: `c${number}`, address: addressOf(number), response };
}

export const unreachable: MemberResponse = { kind: 'unreachable', reason: 'nothing listens there' };

/** Three members, as seen from `c1`. */
export function healthy(changes: Partial<Facts> = {}): Facts {
  return {
    stateDir: '/var/lib/x',
    now: NOW,
    self: { name: 'c1', address: addressOf(1) },
    daemonError: undefined,
    failedUpdates: undefined,
    table: [1, 2, 3].map((number) => row(number)),
    lastNodes: [],
    members: [1, 2, 3].map((number) => machine(number)),
    unreachableFrom: [],
    exposedKeys: [],
    recordedKeys: [],
    insecurePaths: [],
    ...changes,
  };
}
