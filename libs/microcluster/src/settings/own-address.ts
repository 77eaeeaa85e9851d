/** Determines the address that a member should have now, from its settings and this machine's network. */
import { createSocket, type Socket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { Address } from '../protocol/address.js';
import type { ParsedDaemonArgs } from './parse-daemon-args.js';

/** The addresses that a machine already knows. */
export interface KnownAddresses {
  /** Its address so far, if it is a member. */
  readonly recorded?: string;
  /** The addresses of the other members. */
  readonly others: readonly string[];
}

/**
 * The address with which a member starts: the configured one, or else the recorded one.
 *
 * @throws MicroclusterError `ADDRESS_GONE` if nothing is configured and the machine has lost the recorded IP; the
 * errors of {@link resolveOwnAddress}
 */
export async function wantedAddress(
  args: Pick<ParsedDaemonArgs, 'address' | 'listenAddress' | 'virtualAddress'>,
  member: Required<KnownAddresses>,
): Promise<string> {
  if (args.address !== undefined) return resolveOwnAddress(args.address, member, args);
  const recorded = Address.parse(member.recorded);
  if (args.listenAddress !== undefined || recorded.isHostName || (await isLocal(recorded))) {
    return member.recorded;
  }
  throw new MicroclusterError('ADDRESS_GONE', { address: member.recorded, port: recorded.port });
}

/**
 * Replaces a wildcard with an IP of this machine: the recorded IP if the machine still has it, and otherwise the source
 * IP of its route to the other members, or to the recorded IP. It never selects the virtual address. Any
 * other address is returned unchanged.
 *
 * @throws MicroclusterError `NO_OWN_ADDRESS` if there is no such route
 */
export async function resolveOwnAddress(
  configured: string,
  { recorded, others }: KnownAddresses,
  { virtualAddress }: Pick<ParsedDaemonArgs, 'virtualAddress'>,
): Promise<string> {
  const { isWildcard, port } = Address.parse(configured);
  if (!isWildcard) return configured;
  const withPort = (ip: string) => Address.parse(ip, { defaultPort: port }).toString();
  const before = recorded === undefined ? undefined : Address.parse(recorded);
  if (
    before?.isHostName === false &&
    before.hostname !== virtualAddress &&
    (await isLocal(before))
  ) {
    return withPort(before.host);
  }
  for (const destination of [...others.map((text) => Address.parse(text)), before]) {
    const source = destination === undefined ? undefined : await sourceIpFor(destination);
    if (source !== undefined && source !== virtualAddress) return withPort(source);
  }
  throw new MicroclusterError('NO_OWN_ADDRESS', {});
}

/** Binding also recognizes the IPs that no interface lists, such as 127.0.0.2. */
export async function isLocal({ host, isIpv6 }: Address): Promise<boolean> {
  const bind = (socket: Socket) => once(socket.bind(0, host), 'listening');
  return (await localIpAfter(isIpv6, bind)) !== undefined;
}

/** Connecting a UDP socket selects a route, and sends nothing. */
async function sourceIpFor({ host, port }: Address): Promise<string | undefined> {
  for (const { address, family } of await lookup(host, { all: true }).catch(() => [])) {
    const source = await localIpAfter(family === 6, (socket) => {
      socket.connect(port, address);
      return once(socket, 'connect');
    });
    if (source !== undefined) return source;
  }
  return undefined;
}

/** The IP of a temporary UDP socket after `action`, or `undefined` if the action fails. */
async function localIpAfter(
  isIpv6: boolean,
  action: (socket: Socket) => Promise<unknown>,
): Promise<string | undefined> {
  const socket = createSocket(isIpv6 ? 'udp6' : 'udp4');
  try {
    await action(socket);
    return socket.address().address;
  } catch {
    return undefined;
  } finally {
    socket.close();
  }
}
