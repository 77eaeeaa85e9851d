/** Diagnoses the certificates that members authenticate each other with, for a member that cannot reach its cluster. */
import path from 'node:path';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { isClientError } from '../../errors/client-error.js';
import { errorMessage } from '../../errors/causes.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { dateFaults } from '../certificates/expiry.js';
import { requireUsable } from '../certificates/handshake-check.js';
import { presentedCertificates } from '../certificates/presented-certificates.js';
import type { Peers } from '../peers/peers.js';

const BETWEEN_MEMBERS: ReadonlySet<string> = new Set(['server', 'cluster']);
/** All members may be waiting for a quorum at once, and a few peers show a fault as well as all. */
const PROBED_PEERS = 6;

export interface CertificateFaultsDeps {
  readonly state: Pick<StateDirectory, 'path' | 'certificatesPath'>;
  readonly identity: MemberIdentity;
  readonly peers: Pick<Peers, 'others' | 'callEach'>;
  /** The timeout of each probe, in milliseconds. */
  readonly probeMs: number;
}

/** Returns the faults of the first check that finds any, each with a remedy. Never rejects. */
export async function certificateFaults(
  deps: CertificateFaultsDeps,
  signal: AbortSignal,
): Promise<readonly string[]> {
  for (const check of [invalidDates, unusablePairs, brokenTrust]) {
    const faults = await check(deps, signal);
    if (faults.length > 0) return faults;
  }
  return [];
}

async function invalidDates({ identity, state }: CertificateFaultsDeps): Promise<string[]> {
  const presented = await presentedCertificates(identity, state).catch(() => []);
  return dateFaults(presented, currentDate())
    .filter(({ name }) => BETWEEN_MEMBERS.has(name))
    .map(({ problem, todo }) => `${problem}; ${todo}`);
}

/** The operator may have replaced the files directly, which bypasses validation. */
async function unusablePairs({ identity, state }: CertificateFaultsDeps): Promise<string[]> {
  const faults: string[] = [];
  for (const name of ['server', 'cluster'] as const) {
    await requireUsable(state.path, name, identity[name]).catch((error: unknown) =>
      faults.push(errorMessage(error)),
    );
  }
  return faults;
}

async function brokenTrust(
  { state, peers, probeMs }: CertificateFaultsDeps,
  signal: AbortSignal,
): Promise<string[]> {
  const replies = await peers.callEach(peers.others().slice(0, PROBED_PEERS), (client) =>
    client.ready({ signal, timeoutMs: probeMs }),
  );
  const fault = (isCause: (error: unknown) => boolean, verb: string, rest: string): string[] => {
    const names = replies
      .filter((reply) => 'error' in reply && isCause(reply.error))
      .map(({ member }) => member.name);
    if (names.length === 0) return [];
    return [`${names.join(' and ')} ${verb}${names.length === 1 ? 's' : ''} ${rest}`];
  };
  return [
    ...fault(
      (error) => isClientError(error, 'UNTRUSTED'),
      'present',
      `a certificate that differs from ${path.join(state.path, 'cluster.crt')}; if that file was replaced, restore ` +
        'the previous cluster.crt and cluster.key or copy them from a healthy member, then start the daemon',
    ),
    ...fault(
      (error) => isClientError(error, 'REPLIED') && error.status === 403,
      'reject',
      `this member's certificate; check the clocks and ${path.join(state.path, 'server.crt')}, and run microctl doctor on another member. If ` +
        'the cluster no longer lists this member, move its state directory aside, and join it again',
    ),
  ];
}
