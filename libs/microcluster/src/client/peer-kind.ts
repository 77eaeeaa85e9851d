/**
 * Tells Go members from Nest members (protocol.md, "Go members").
 *
 * The kind is read from a response, and is never remembered. A take-over, or a return to Go, changes the kind without
 * changing the member's address or certificate, so a remembered kind could be wrong at the next request.
 */
import { isClientError, type PeerKind } from '../errors/client-error.js';

/** The statuses with which a daemon rejects an unknown path and an unknown method. */
const NO_ENDPOINT = [404, 501];

/**
 * The kind of daemon that has rejected a request. A Nest member names the code of every such rejection in a header,
 * which Go members do not know.
 *
 * @param headers with lowercase names
 * @returns `undefined` if the response does not show the kind
 */
export function peerKindOf(
  status: number | undefined,
  headers: Readonly<Record<string, unknown>>,
): PeerKind | undefined {
  if (headers['x-microcluster-error'] !== undefined) return 'nest';
  return status !== undefined && NO_ENDPOINT.includes(status) ? 'go' : undefined;
}

/** Whether a request to an endpoint that only Nest members have has reached a Go member. */
export function isGoPeer(error: unknown): boolean {
  return isClientError(error) && error.peerKind === 'go';
}
