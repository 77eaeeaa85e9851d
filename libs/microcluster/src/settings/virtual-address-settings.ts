/** Validates a virtual address. A machine's own has no option in code, which keepalived's configuration could not see. */
import { BlockList } from 'node:net';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { Address } from '../protocol/address.js';
import { quoted, wordFault } from '../protocol/operator-input/typed-word.js';
import { variableIn, type Environment } from './read-settings.js';

/** Unspecified, loopback, link-local, multicast and broadcast addresses. */
const UNUSABLE = new BlockList();
UNUSABLE.addSubnet('0.0.0.0', 8);
UNUSABLE.addSubnet('127.0.0.0', 8);
UNUSABLE.addSubnet('169.254.0.0', 16);
UNUSABLE.addSubnet('224.0.0.0', 3);
UNUSABLE.addSubnet('::', 127, 'ipv6');
UNUSABLE.addSubnet('fe80::', 10, 'ipv6');
UNUSABLE.addSubnet('ff00::', 8, 'ipv6');

/**
 * @returns the canonical IP, or `undefined` if the variable is not set
 * @throws InvalidValueError
 */
export function parseVirtualAddress(environment: Environment): string | undefined {
  const text = variableIn(environment, 'MICROCLUSTER_VIRTUAL_ADDRESS');
  return text === undefined ? undefined : parseVirtualIp(text, 'MICROCLUSTER_VIRTUAL_ADDRESS');
}

/**
 * @param source names the text in the error message
 * @returns the canonical IP
 * @throws InvalidValueError
 */
export function parseVirtualIp(text: string, source = 'The virtual address'): string {
  const invalid = (reason: string): Error =>
    new InvalidValueError(`${source} is ${quoted(text)}, which ${reason}`);
  // Append a dummy port, which also rejects input that has one.
  const address = [`${text}:1`, `[${text}]:1`]
    .map((candidate) => Address.tryParse(candidate, { literal: true }))
    .find((parsed) => parsed?.zone === '' && !parsed.hostname.startsWith('::ffff:'));
  if (address === undefined) {
    throw invalid(
      wordFault(text) ??
        'is not an IP address; write one address without a port or prefix length, such as 192.0.2.100 or 2001:db8::100',
    );
  }
  if (UNUSABLE.check(address.hostname, address.isIpv6 ? 'ipv6' : 'ipv4')) {
    throw invalid("cannot move between machines; choose an unused address in the members' network");
  }
  return address.hostname;
}

/**
 * @param addresses addresses that belong to one machine, with or without a port
 * @throws InvalidValueError if one of them has the virtual address
 */
export function rejectSharedAddress(
  virtualAddress: string | undefined,
  addresses: readonly (string | undefined)[],
): void {
  if (virtualAddress === undefined) return;
  const ips = addresses.map((text = '') => Address.tryParse(text, { defaultPort: 1 })?.hostname);
  if (!ips.includes(virtualAddress)) return;
  throw new InvalidValueError(
    `The virtual address ${virtualAddress} is also a member's own address; give every member its own IP, and choose an unused one as the virtual address`,
  );
}
