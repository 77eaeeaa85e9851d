/** A member's client, which stays usable across restarts of its application. */
import path from 'node:path';
import { MicroclusterClient } from '@microcluster/nest/client';
import type { MemberPlan } from './cluster-member.js';

/** The request timeout, in milliseconds. */
const REQUEST_TIMEOUT_MS = 30_000;

/** Creates a client of the member's control socket. The caller must close it. */
export function clientOf({ stateDir }: MemberPlan): MicroclusterClient {
  return new MicroclusterClient({
    socketPath: path.join(stateDir, 'control.socket'),
    timeoutMs: REQUEST_TIMEOUT_MS,
  });
}
