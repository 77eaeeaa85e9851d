/** Lets a member with the setup page follow the IP of its network interface, without a configured address. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { isMicroclusterError } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { interfaceOf, interfaces, isLinkLocal } from '../../protocol/member-address.js';
import { isLocal, resolveOwnAddress, wantedAddress } from '../../settings/own-address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import {
  compareMachines,
  machineIdentitySchema,
  readMachineIdentity,
} from '../../state/machine-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';
import type { Peers } from '../peers/peers.js';
import { NOTICES } from './notices.js';

const recordSchema = z.object({
  name: z.string(),
  machine: machineIdentitySchema,
  isChosen: z.boolean(),
  /** The interface's other IPs, such as a fallback address. None of them replaces a lease that is only late. */
  otherIps: z.array(z.string()).default([]),
});

/** The interface and the machine that last had the member's IP. */
const INTERFACE = new StateFile({
  entry: STATE_LAYOUT.networkInterface,
  format: jsonFormat(recordSchema),
  onCorrupt: { action: 'ignore' },
});

export interface FollowDeps {
  readonly args: Pick<ParsedDaemonArgs, 'address' | 'listenAddress' | 'virtualAddress'>;
  readonly state: Pick<StateDirectory, 'path'>;
  readonly peers: Pick<Peers, 'others'>;
  readonly management: { readonly hasSetup: boolean };
  readonly virtualAddress: { readonly current: string | undefined };
}

/** Why a start waits: `reason` is for an operator, and `notice` for the console's login page. */
export interface Delay {
  readonly reason: string;
  readonly notice?: string;
}

/** Whether the member's IP is not fixed by its settings. */
export function followsIp({ args, management }: Pick<FollowDeps, 'args' | 'management'>): boolean {
  return args.address === undefined ? management.hasSetup : Address.parse(args.address).isWildcard;
}

/**
 * Records which interface has the IP of `address`. Without such an interface, it changes nothing.
 *
 * @param isChosen whether the address was just chosen on the setup page
 */
export async function rememberInterface(
  stateDir: string,
  address: string,
  { isChosen = false } = {},
): Promise<void> {
  const { hostname } = Address.parse(address);
  const name = interfaceOf(hostname);
  if (name === undefined) return;
  const before = await INTERFACE.read(stateDir);
  const machine = await readMachineIdentity(stateDir);
  const otherIps = ipsOf(name).filter((ip) => ip !== hostname);
  const record = { name, machine, isChosen: isChosen || before?.isChosen === true, otherIps };
  if (!isDeepStrictEqual(record, before)) await INTERFACE.write(stateDir, record);
}

/**
 * The address that the member should have now. If there is none, a member with the setup page waits, because an exit
 * would close its console.
 *
 * @throws MicroclusterError the errors of {@link wantedAddress}, without the setup page
 */
export async function currentAddress(deps: FollowDeps, recorded: string): Promise<string | Delay> {
  const { args, management, peers } = deps;
  const known = { recorded, others: peers.others().map(({ address }) => address) };
  if (!management.hasSetup) return wantedAddress(args, known);
  const before = Address.parse(recorded);
  const record = await interfaceToFollow(deps, before);
  if (record === undefined) {
    return wantedAddress(args, known).catch((error: unknown) => {
      if (!isMicroclusterError(error, 'ADDRESS_GONE', 'NO_OWN_ADDRESS')) throw error;
      const notice = error.code === 'ADDRESS_GONE' ? NOTICES.mayBeCopy : NOTICES.noRoute;
      return { reason: error.message, notice: notice(before.hostname) };
    });
  }
  const { name, otherIps } = record;
  const candidates = ipsOf(name)
    .filter((ip) => !otherIps.includes(ip) && ip !== deps.virtualAddress.current)
    .map((ip) => Address.parse(ip, { defaultPort: before.port }))
    .filter(({ isIpv6 }) => isIpv6 === before.isIpv6)
    .map(String);
  // The routes decide only among this interface's IPs. Another interface may get its lease first.
  const routed = await resolveOwnAddress(`0.0.0.0:${before.port}`, known, args).catch(() => '');
  const reason = `the network interface ${name} has lost ${before.hostname}, and has no new IP`;
  return (
    candidates.find((address) => address === routed) ??
    candidates[0] ?? { reason, notice: NOTICES.noIp(name, before.hostname) }
  );
}

/** The recorded interface, if the machine has lost `before`, no setting names an IP, and the disk is not a copy. */
async function interfaceToFollow(
  { args, state }: FollowDeps,
  before: Address,
): Promise<z.output<typeof recordSchema> | undefined> {
  const listen = Address.parse(args.listenAddress ?? '0.0.0.0', { defaultPort: before.port });
  if (args.address !== undefined || !listen.isWildcard) return undefined;
  if (before.isHostName || (await isLocal(before))) return undefined;
  const record = await INTERFACE.read(state.path);
  if (record === undefined) return undefined;
  const verdict = compareMachines(record.machine, await readMachineIdentity(state.path));
  return verdict === 'same' || (verdict === 'unknown' && record.isChosen) ? record : undefined;
}

function ipsOf(name: string): string[] {
  return (interfaces()[name] ?? []).map(({ address }) => address).filter((ip) => !isLinkLocal(ip));
}
