/** Resolves the address at which to dial a peer in `tunnel` mode. */
import type { TunnelTrust } from '../node-host.js';

/** @throws Error if the address is blocked */
export function routeTo(
  address: string,
  trust: Pick<TunnelTrust, 'routes' | 'blockedAddresses'>,
): string {
  if (trust.blockedAddresses?.includes(address)) {
    throw new Error(`${address} belongs to another cluster`);
  }
  return trust.routes?.[address] ?? address;
}
