/** The address that a member advertises, and the one that it listens on. */
import { existsSync } from 'node:fs';
import { InvalidValueError, isInvalidValueError } from '../errors/invalid-value-error.js';
import { Address, DEFAULT_PORT } from '../protocol/address.js';
import { isLoopback, ownIps, parseMemberAddress } from '../protocol/member-address.js';
import { quoted } from '../protocol/operator-input/typed-word.js';
import { readVariable } from './read-settings.js';
import { SETTINGS } from './settings-table.js';

export interface MemberAddresses {
  /** The canonical address that this member advertises. */
  readonly address: string | undefined;
  /** An IP with or without a port. `coreListenAddress` applies the defaults. */
  readonly listenAddress: string | undefined;
}

/**
 * Reads each address from its option, or else from its environment variable.
 *
 * @throws InvalidValueError that names the option or the variable
 */
export function parseMemberAddresses(
  options: Partial<MemberAddresses>,
  environment: NodeJS.ProcessEnv,
): MemberAddresses {
  const read = (option: keyof MemberAddresses, parse: typeof parseAdvertised) => {
    const text = options[option] ?? readVariable(SETTINGS[option], environment);
    try {
      return text === undefined ? undefined : parse(text);
    } catch (error) {
      if (!isInvalidValueError(error)) throw error;
      const source =
        options[option] === undefined ? SETTINGS[option].variable : `The option ${option}`;
      throw new InvalidValueError(`${source}: ${error.message}`);
    }
  };
  return {
    address: read('address', parseOwnAddress),
    listenAddress: read('listenAddress', checkListenAddress),
  };
}

/**
 * The `ip:port` that the Core API of a member listens on.
 *
 * A member with a host name listens on all interfaces, because the name's IP may change while it runs, and because the
 * name may resolve to a loopback IP on its own machine.
 *
 * @param address the address that the member advertises
 */
export function coreListenAddress(
  address: string,
  { listenAddress }: Partial<MemberAddresses>,
): string {
  const { port, isHostName } = Address.parse(address);
  if (listenAddress !== undefined) {
    return Address.parse(listenAddress, { defaultPort: port }).toString();
  }
  if (!isHostName) return address;
  if (isLoopback(address)) return `127.0.0.1:${port}`;
  return `${allInterfaces()}:${port}`;
}

/** `[::]` also accepts IPv4 connections, but cannot be bound if the kernel has no IPv6. */
export function allInterfaces(): string {
  return existsSync('/proc/net/if_inet6') ? '[::]' : '0.0.0.0';
}

/** Where a member connects to itself. Its advertised address may be unreachable from its own machine. */
export function localAddress(address: string, settings: Partial<MemberAddresses>): string {
  const bound = Address.parse(coreListenAddress(address, settings));
  return bound.isWildcard ? `127.0.0.1:${bound.port}` : bound.toString();
}

/** The canonical form of a member's address. The port defaults to 8443. @throws InvalidValueError */
export function parseAdvertised(text: string): string {
  const address = withFixedPort(text, Address.parse(text, { defaultPort: DEFAULT_PORT }));
  return parseMemberAddress(address.toString(), ownIps()).toString();
}

/** `:port` and the wildcards stand for this machine's IP, which `resolveOwnAddress` determines. */
function parseOwnAddress(text: string): string {
  const withHost = /^:\d+$/.test(text) ? `0.0.0.0${text}` : text;
  const address = Address.parse(withHost, { defaultPort: DEFAULT_PORT });
  return address.isWildcard ? withFixedPort(text, address).toString() : parseAdvertised(text);
}

/** Returns the text unchanged, because its default port is known only when the member starts. */
function checkListenAddress(text: string): string {
  withFixedPort(text, Address.parse(text, { defaultPort: DEFAULT_PORT, literal: true }));
  return text;
}

function withFixedPort(text: string, address: Address): Address {
  if (address.port !== 0) return address;
  throw new InvalidValueError(`Invalid address ${quoted(text)}: use a port from 1 to 65535.`);
}
