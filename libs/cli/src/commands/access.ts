/** What the commands for login links, API tokens, sessions and the audit log share. */
import { z } from 'zod';
import { isoSeconds } from '../output/iso-seconds.js';

/** The response to a revocation. */
export const revocationSchema = z.object({ replicated: z.boolean().optional() }).nullable();

export const NOT_REPLICATED =
  'Warning: the cluster has no quorum. The revocation applies on this member now, and on a member that is cut off only after it reconnects\n';

/** Splits the value of `--scopes` at commas and spaces. */
export function parseScopes(text: string): string[] {
  const scopes = text.split(/[\s,]+/).filter((scope) => scope !== '');
  if (scopes.length > 0) return scopes;
  throw new Error('Missing scopes: pass --scopes viewer, operator, admin, or a list of scopes');
}

/** Formats an RFC 3339 time for a table. */
export function timeCell(time: string | null, missing = ''): string {
  return time === null ? missing : isoSeconds(new Date(time));
}
