/** Reads another member's clock, even if a wrong clock keeps the two members from trusting each other. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { memberEndpoint, type MemberTarget } from '../../client/endpoint.js';
import { HttpConnection } from '../../client/http-connection.js';
import { shifted, type ClusterTime } from './decide-time.js';

const MAX_REPLY_BYTES = 1024 * 1024;
/** A `Date` header has whole seconds. */
const RESOLUTION_MS = 1_000;

/**
 * Uses the `Date` header of a response, which Go members send too, whatever the status.
 *
 * @returns the member's clock minus the local monotonic clock, or `undefined` if the request fails
 */
export async function readClock(
  target: MemberTarget,
  signal: AbortSignal,
): Promise<ClusterTime | undefined> {
  let connection: HttpConnection | undefined;
  try {
    const endpoint = memberEndpoint(target, { ignoresDates: true });
    const options = { maxReplyBytes: MAX_REPLY_BYTES, staysOpen: false };
    connection = await HttpConnection.to(endpoint, options);
    const headers = { host: endpoint.host };
    const sentAt = performance.now();
    const response = await connection.request({
      method: 'GET',
      path: '/core/1.0',
      headers,
      signal,
    });
    const tookMs = performance.now() - sentAt;
    await response.body.dump();
    const date = Date.parse(String(response.headers['date']));
    if (Number.isNaN(date)) return undefined;
    return shifted({ earliest: date - tookMs, latest: date + RESOLUTION_MS }, -sentAt);
  } catch {
    return undefined;
  } finally {
    connection?.destroy();
  }
}
