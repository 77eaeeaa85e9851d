/** Finds the network interface for the virtual address, with iproute2. Node can list addresses, but not routes. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { z } from 'zod';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';

const TIMEOUT_MS = 10_000;

const routesSchema = z.array(
  z.object({
    type: z.string().default('unicast'),
    dst: z.string(),
    dev: z.string().optional(),
    gateway: z.string().optional(),
    metric: z.number().default(0),
  }),
);
/** iproute2 prints an empty object for each address that its filter rejects. */
const interfacesSchema = z.array(
  z.object({
    addr_info: z
      .array(z.object({ prefixlen: z.number().optional(), deprecated: z.boolean().optional() }))
      .default([]),
  }),
);

/**
 * The interface that is directly connected to the network of `address`.
 *
 * @param ip the path of iproute2's program
 * @param wanted the operator's choice, if several interfaces are
 * @throws InvalidValueError if there is none, or if the address is not free for keepalived
 */
export async function findInterface(ip: string, address: string, wanted?: string): Promise<string> {
  const query = (...args: string[]): Promise<unknown> => queryIp(ip, address, ...args);
  const invalid = (reason: string): Error =>
    new InvalidValueError(`The virtual address ${address} ${reason}`);

  // On the holder, keepalived has added the address: with a host prefix for IPv4, and as deprecated for IPv6.
  const assigned = interfacesSchema.parse(await query('address', 'show', 'to'));
  const isOwn = assigned
    .flatMap(({ addr_info: infos }) => infos)
    .some(
      ({ prefixlen, deprecated }) =>
        prefixlen !== undefined && (address.includes(':') ? !deprecated : prefixlen !== 32),
    );
  if (isOwn) {
    throw invalid("is this machine's own address; choose an unused address in its network");
  }
  const routes = routesSchema.parse(await query('route', 'show', 'table', 'all', 'match'));
  // A route without a prefix length is the default route, or leads to a single host.
  const networks = routes
    .filter(({ type, dst, gateway }) => type === 'unicast' && dst.includes('/') && !gateway)
    .toSorted((a, b) => prefixOf(b.dst) - prefixOf(a.dst) || a.metric - b.metric);
  const isReserved =
    routes.some(({ type }) => type === 'broadcast') ||
    routes.some(({ gateway }) => gateway === address) ||
    networks.some(({ dst }) => dst.startsWith(`${address}/`));
  if (isReserved) {
    throw invalid('is a network, broadcast or gateway address; choose an unused one');
  }
  const devices = [...new Set(networks.flatMap(({ dev }) => dev ?? []))];
  const [nearest] = devices;
  if (nearest === undefined) {
    throw invalid(
      'is in none of the networks that this machine is connected to; choose an unused address in one that "ip route" lists, or bring up the interface',
    );
  }
  if (wanted === undefined || devices.includes(wanted)) return wanted ?? nearest;
  throw invalid(
    `is not in a network of the interface ${quoted(wanted)}; set MICROCLUSTER_VIRTUAL_INTERFACE to ${devices.join(' or ')}, or remove it`,
  );
}

/** Runs `ip` with `args`, followed by `address`, and parses its output. */
export async function queryIp(ip: string, address: string, ...args: string[]): Promise<unknown> {
  const words = ['-json', address.includes(':') ? '-6' : '-4', ...args, address];
  const { stdout } = await promisify(execFile)(ip, words, { timeout: TIMEOUT_MS });
  return JSON.parse(stdout || '[]');
}

function prefixOf(network: string): number {
  return Number(network.split('/')[1]);
}
