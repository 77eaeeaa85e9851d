/** Validates that other members can reach a member's address. */
import { BlockList } from 'node:net';
import { networkInterfaces } from 'node:os';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { Address, hasHostName } from './address.js';

/** Multicast and broadcast addresses. */
const MULTICAST_OR_BROADCAST = new BlockList();
MULTICAST_OR_BROADCAST.addSubnet('224.0.0.0', 4, 'ipv4');
MULTICAST_OR_BROADCAST.addSubnet('ff00::', 8, 'ipv6');
MULTICAST_OR_BROADCAST.addAddress('255.255.255.255', 'ipv4');

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4');
LOOPBACK.addAddress('::1', 'ipv6');

/**
 * Parses the address of a new member. A server can listen on `0.0.0.0` or `[::]`, but a peer that connects to them
 * reaches itself.
 *
 * @param examples IPs to suggest in the error message
 * @throws InvalidValueError for an invalid, wildcard, multicast or broadcast address
 */
export function parseMemberAddress(text: string, examples: readonly string[] = []): Address {
  const address = Address.parse(text);
  const isMulticast = isIn(MULTICAST_OR_BROADCAST, address);
  if (!address.isWildcard && !isMulticast) return address;
  throw new InvalidValueError(
    `Invalid address "${text}": it is a ${isMulticast ? 'multicast or broadcast' : 'wildcard'} address; use an address at which the other members can reach this machine${suchAs(examples, address)}.`,
  );
}

/** Whether the text has a loopback IP, or a name that always resolves to one (RFC 6761). */
export function isLoopback(text: string): boolean {
  const address = Address.tryParse(text);
  if (address === undefined) return false;
  return isIn(LOOPBACK, address) || /(?:^|\.)localhost\.?$/.test(address.hostname);
}

/** An interface assigns such an IP to itself, also without a network. */
export function isLinkLocal(ip: string): boolean {
  return /^(?:fe80:|169\.254\.)/.test(ip);
}

function isIn(list: BlockList, address: Address): boolean {
  return !address.isHostName && list.check(address.hostname, address.isIpv6 ? 'ipv6' : 'ipv4');
}

/**
 * Rejects a loopback address for a member whose cluster is on other machines. Those would connect to themselves, and
 * the join would time out.
 *
 * @param others the addresses of the cluster's members
 * @param own the IPs of this machine
 * @throws InvalidValueError that suggests some of `own`
 */
export function requireReachable(
  address: Address,
  others: readonly string[],
  own: readonly string[],
): void {
  if (!isLoopback(address.toString())) return;
  const mayBeHere = (text: string) =>
    isLoopback(text) || hasHostName(text) || own.includes(Address.tryParse(text)?.hostname ?? '');
  if (others.length === 0 || others.some(mayBeHere)) return;
  throw new InvalidValueError(
    `Invalid address "${address.toString()}": it is a loopback address, but the cluster is on other machines; use an address at which they can reach this machine${suchAs(own, address)}.`,
  );
}

/** Formats up to two IPs with the address's port, to end an error message. */
function suchAs(ips: readonly string[], { port }: Address): string {
  const examples = ips.slice(0, 2).map((ip) => (ip.includes(':') ? `[${ip}]` : ip));
  if (examples.length === 0) return '';
  return `, such as ${examples.map((ip) => `${ip}:${port}`).join(' or ')}`;
}

/** The IPs at which other machines may be able to reach this one, without the virtual address of `settings`. */
export function ownIps(
  settings: { readonly virtualAddress?: string | undefined } = {},
): readonly string[] {
  return Object.values(interfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, address }) => !internal && address !== settings.virtualAddress)
    .map(({ address }) => address);
}

/** The MAC addresses of this machine's interfaces that have an IP. */
export function ownMacs(): string[] {
  return Object.values(interfaces()).flatMap((addresses) => addresses?.[0]?.mac ?? []);
}

/** The name of the network interface that has `ip`. */
export function interfaceOf(ip: string): string | undefined {
  const all = Object.entries(interfaces());
  return all.find(([, addresses]) => addresses?.some(({ address }) => address === ip))?.[0];
}

/** Node cannot list the interfaces in a sandbox that forbids netlink sockets, such as a hardened systemd unit. */
export function interfaces(): ReturnType<typeof networkInterfaces> {
  try {
    return networkInterfaces();
  } catch {
    return {};
  }
}
