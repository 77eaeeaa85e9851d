/** Lets a joining member confirm that its advertised address leads to it. */
import { performance, sleep } from '@microcluster/dqlite/internal/timers';
import { badRequest } from '../../errors/microcluster-error.js';
import { coreListenAddress } from '../../settings/member-addresses.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { Daemon } from '../member/daemon.js';
import type { Peers } from '../peers/peers.js';
import type { Initialization } from './initialize.js';

const RETRY_MS = 500;

export interface ConfirmDeps {
  readonly args: Pick<ParsedDaemonArgs, 'listenAddress' | 'timeouts'>;
  readonly daemon: Pick<Daemon, 'isReady'>;
  readonly peers: Pick<Peers, 'with'>;
}

/**
 * A join needs only outbound connections, so it would succeed with a wrong DNS record or port forwarding, and leave a
 * member that never gets a role. `peer` probes this member when it lists the members. A new DNS record may take a while
 * to reach it, so this retries for one request timeout.
 *
 * @throws MicroclusterError 400 if `peer` cannot reach this member. If `peer` does not respond, the check passes.
 */
export async function confirmReachable(
  { args, daemon, peers }: ConfirmDeps,
  { signal, ...self }: Pick<Initialization, 'name' | 'address' | 'signal' | 'mustBeReachable'>,
  peer: { readonly name: string; readonly address: string },
): Promise<void> {
  const listenAddress = coreListenAddress(self.address, args);
  // Skip a member that listens on its address, which has that IP, and one that is starting, which fails every probe.
  const isDirect = listenAddress === self.address;
  if ((isDirect && self.mustBeReachable !== true) || !daemon.isReady) return;
  const deadline = performance.now() + args.timeouts.request;
  while (performance.now() < deadline) {
    const members = await peers
      .with(peer.address, (client) => client.clusterMembers({ signal }))
      .catch(() => []);
    if (members.find(({ name }) => name === self.name)?.status !== 'UNREACHABLE') return;
    await sleep(RETRY_MS, { signal });
  }
  const advice = isDirect
    ? "; choose an address in the members' network, and open its port in the firewall"
    : `, although it listens on ${listenAddress}; check the address, its DNS record or port forwarding, and the firewall`;
  throw badRequest(`"${peer.name}" cannot reach this member at ${self.address}${advice}`);
}
