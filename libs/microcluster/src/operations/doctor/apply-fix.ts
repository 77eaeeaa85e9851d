/**
 * Applies the doctor's automatic fixes. A fix only enforces what the member table and the Raft configuration agree on.
 */
import { chmod } from 'node:fs/promises';
import type { RequestOptions } from '../../client/exchange.js';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { recordReadableKeys } from '../../state/certificates/exposed-keys.js';
import type { Fix } from './finding.js';

/** A member that can send requests to the other members. */
export interface Caller {
  readonly stateDir: string;
  /** Creates a client for the member at `address` (`ip:port`) that uses this member's identity. Close it after use. */
  remoteClient(address: string): Promise<MicroclusterClient>;
}

/**
 * Applies one fix.
 *
 * @throws Error with the reason if it fails; a fix is never partly applied
 */
export async function applyFix(
  caller: Caller,
  fix: Fix,
  options: Pick<RequestOptions, 'signal' | 'timeoutMs'> = {},
): Promise<void> {
  if (fix.kind === 'restrict-key') {
    // Record the exposure first. After the chmod it can no longer be detected.
    await recordReadableKeys(caller.stateDir, { warn: () => undefined });
    return chmod(fix.path, 0o600);
  }
  const client = await caller.remoteClient(fix.at);
  // Send it as a notification, so that only this member's trust store changes.
  const call = { ...options, notification: true };
  try {
    if (fix.kind === 'trust-add') await client.truststoreAdd(fix.member, call);
    else await client.truststoreRemove(fix.name, call);
  } finally {
    await client.close();
  }
}

/** Describes a fix in one clause. */
export function describeFix(fix: Fix): string {
  switch (fix.kind) {
    case 'trust-add':
      return `add ${fix.member.name} to the trust store of ${fix.at}`;
    case 'trust-remove':
      return `remove ${fix.name} from the trust store of ${fix.at}`;
    case 'restrict-key':
      return `make ${fix.path} readable only by its owner`;
  }
}
