/** Pure functions that decide which additional listeners should be open, and which changes lead there. */
import { Address, isSocketPath } from '../../protocol/address.js';
import type { ServerConfigs } from '../../protocol/schemas.js';
import type { DeclaredServer } from './declared-servers.js';

/** Addresses of listeners by server name. */
export type ListenerAddresses = ReadonlyMap<string, string>;

/** All inputs of the plan. */
export interface PlanInput {
  readonly servers: readonly DeclaredServer[];
  /**
   * The addresses in `daemon.yaml`, which override the declared ones. An empty address closes the listener. A missing
   * entry keeps the declared address.
   */
  readonly configured: ServerConfigs;
  /** Whether this daemon is a member of a cluster. */
  readonly initialized: boolean;
  /** Address of the Core API. */
  readonly coreAddress: string;
}

/** The listeners that should be open. */
export function planListeners(input: PlanInput): Map<string, string> {
  const plan = new Map<string, string>();
  for (const server of input.servers) {
    const address = addressOf(server, input.configured);
    const runsNow = input.initialized || server.preInit;
    if (!server.coreApi && runsNow && address !== '' && address !== input.coreAddress) {
      plan.set(server.name, address);
    }
  }
  return plan;
}

/** The map to store in `daemon.yaml` for a requested map. Servers that the request omits are stored as closed. */
export function storedConfigs(
  servers: readonly DeclaredServer[],
  requested: ServerConfigs,
): ServerConfigs {
  const closed = servers.filter(
    (server) => !server.coreApi && server.address !== undefined && !(server.name in requested),
  );
  return {
    ...requested,
    ...Object.fromEntries(closed.map(({ name }) => [name, { address: '' }])),
  };
}

/** The map that clients see, without the servers that are stored as closed. */
export function visibleConfigs(stored: ServerConfigs): ServerConfigs {
  return Object.fromEntries(Object.entries(stored).filter(([, { address }]) => address !== ''));
}

/**
 * The changes from the open listeners to the planned ones. Listeners that are in none of these maps are not touched.
 */
export interface ListenerChanges {
  /** Listeners to close. */
  readonly removed: ListenerAddresses;
  /** Listeners to close and reopen at another address. */
  readonly moved: ListenerAddresses;
  /** Listeners to open, including moved listeners at their new addresses. */
  readonly opened: ListenerAddresses;
}

/** Compares the open listeners with the planned ones. */
export function changesBetween(
  open: ListenerAddresses,
  wanted: ListenerAddresses,
): ListenerChanges {
  const leaving = [...open].filter(([name, address]) => wanted.get(name) !== address);
  return {
    removed: new Map(leaving.filter(([name]) => !wanted.has(name))),
    moved: new Map(leaving.filter(([name]) => wanted.has(name))),
    opened: new Map([...wanted].filter(([name, address]) => open.get(name) !== address)),
  };
}

/**
 * The new addresses whose port is not held by a listener that will close. They can be checked before anything changes.
 */
export function independentAddresses({ removed, moved, opened }: ListenerChanges): string[] {
  const held = new Set([...removed.values(), ...moved.values()].map(placeOf));
  return [...opened.values()].filter((address) => !held.has(placeOf(address)));
}

/** The resource that two listeners cannot share: a port or a socket path. */
function placeOf(address: string): number | string {
  return isSocketPath(address) ? address : Address.parse(address).port;
}

function addressOf(server: DeclaredServer, configured: ServerConfigs): string {
  return configured[server.name]?.address ?? server.address ?? '';
}
