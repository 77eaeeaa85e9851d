/** The three ways to reach a daemon. */
import {
  memberEndpoint,
  socketEndpoint,
  type Endpoint,
  type MemberTarget,
  type SocketTarget,
} from './endpoint.js';
import { managementEndpoint, type ManagementTarget } from './management-endpoint.js';

export type ClientTarget = SocketTarget | MemberTarget | ManagementTarget;

/**
 * Creates the endpoint for a target.
 *
 * @throws InvalidValueError if the address, the URL, the token or a certificate is invalid
 */
export function endpointOf(target: ClientTarget): Endpoint {
  if ('socketPath' in target) return socketEndpoint(target);
  return 'address' in target ? memberEndpoint(target) : managementEndpoint(target);
}
