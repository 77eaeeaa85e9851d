/** The choices and the progress that the setup page shows. */
import type { Failpoint } from '../../cluster/member/failpoints.js';
import { Address, DEFAULT_PORT } from '../../protocol/address.js';
import { isLinkLocal, ownIps } from '../../protocol/member-address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';

export type AddressSettings = Pick<
  ParsedDaemonArgs,
  'address' | 'listenAddress' | 'virtualAddress'
>;

/** The activity that begins with a step. It lasts until the next listed step. */
export const ACTIVITIES: Readonly<Partial<Record<Failpoint, string>>> = {
  'bootstrap:listening': 'Creating the database',
  'bootstrap:completed': 'Starting the application',
  'join:admitted': 'Contacting the cluster',
  'join:listening': "Connecting to the cluster's database",
  'join:announced': 'Checking that the members can reach this machine',
  'join:introduced': 'Waiting for the other members',
  'join:completed': 'Starting the application',
};

/** The configured address, or else one for each IP of this machine, with IPv4 first. */
export function offeredAddresses(settings: AddressSettings): string[] {
  const text = settings.address ?? settings.listenAddress ?? '0.0.0.0';
  const configured = Address.parse(text, { defaultPort: DEFAULT_PORT });
  if (!configured.isWildcard) return [configured.toString()];
  return ownIps(settings)
    .filter((ip) => !isLinkLocal(ip))
    .map((ip) => Address.parse(ip, { defaultPort: configured.port }))
    .toSorted((a, b) => Number(a.isIpv6) - Number(b.isIpv6))
    .map(String);
}
