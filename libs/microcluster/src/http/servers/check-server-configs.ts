/** Validates requested listen addresses before anything is changed (protocol.md, "Configuration"). */
import { badRequest } from '../../errors/microcluster-error.js';
import type { ServerConfigs } from '../../protocol/schemas.js';
import type { DeclaredServers } from './declared-servers.js';

/**
 * @param coreAddress the address of the Core API
 * @throws MicroclusterError `BAD_REQUEST` with the messages that the protocol specifies
 */
export function checkServerConfigs(
  declared: DeclaredServers,
  requested: ServerConfigs,
  coreAddress: string,
): void {
  const taken = new Set([coreAddress]);
  for (const [name, { address }] of Object.entries(requested)) {
    if (declared.additionalNamed(name) === undefined) {
      throw badRequest(`No matching additional listener found for "${name}"`);
    }
    if (taken.has(address)) throw badRequest(`Address "${address}" is already in use`);
    taken.add(address);
  }
}
