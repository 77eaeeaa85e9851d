/** Rewords the failure of a bootstrap or join for a customer who has only a browser. */
import { errorMessage } from '../../errors/causes.js';
import { explainCommandError } from '../../errors/hints.js';

export const NEW_TOKEN = 'In the console of a member, choose “Add member” to get a new token';
const REMOVE = 'remove that member on the page Members, and get a new token with “Add member”';

/** Matched by text, because Go members and earlier releases send no reason. The first match decides. */
const JOIN_FAILURES: readonly (readonly [RegExp, string])[] = [
  [
    /CoreTokenRecord not found/,
    `The token was already used, was revoked or has expired. ${NEW_TOKEN}`,
  ],
  [/Token expired/, `The token has expired. ${NEW_TOKEN}`],
  [/is being used by another join/, `Another machine is joining with this token. ${NEW_TOKEN}`],
  [
    /^Cluster certificate token does not match/,
    `The token belongs to another cluster, or the cluster's key has changed since. ${NEW_TOKEN}`,
  ],
  [
    /token was issued for ("[^"]*")/,
    "The token was issued for $1. Enter that name, or get a token for this machine's name with “Add member”",
  ],
  [
    /does not contain join token name/,
    'The token was issued for another name. Enter the name that you entered in “Add member”',
  ],
  [
    /Remote with address .* exists|already exists \(same address\)/,
    `A member already has this address. Give this machine another IP. If it replaces a dead machine, ${REMOVE}`,
  ],
  [
    /already exists \(same certificate\)/,
    `This machine is a copy of a member, and has the same key. Reinstall it. If it replaces a dead machine, ${REMOVE}`,
  ],
  [
    /"core_cluster_members" entry already exists|differs only in case/,
    `A member already has this name. Get a token for another name. If this machine replaces a dead one, ${REMOVE}`,
  ],
  [
    /The cluster is being upgraded|waiting for an upgrade/,
    'The cluster is being upgraded. Install the same release on all machines, and try again',
  ],
  [
    /another schema version|registries have different|please upgrade/,
    'This machine and the cluster run different releases. Install the same release on both, and try again',
  ],
  [
    /membership is inconsistent/,
    'The cluster has not finished adding or removing a member. Check its Overview, and try again',
  ],
  [
    /cannot reach a leader|Database is (?:still starting|offline|not yet initialized)/,
    'The cluster is not ready. Check that its members are on and connected, and try again',
  ],
  [
    /unsuccessful\. Last error: Cannot connect to (\S+): /,
    'This machine cannot reach the cluster, for example at $1. Check that the members are on, and that no firewall ' +
      'is in between. If their IPs have changed, get a new token with “Add member”',
  ],
];

/** The errors of the cluster's admission, as opposed to those of an application's hook. */
const FROM_CLUSTER =
  /^(?:\d+ join attempts were|Failed to join cluster|Cluster certificate token does not match)/;
/** Tables, Go types, commands, flags and variables. */
const INTERNAL =
  /\bcore_\w|\bCore[A-Z]|SQLITE_|MICROCLUSTER_|\s--[a-z]|\b(?:microctl|tokens add|timedatectl|ch(?:own|mod|attr)|dmesg|(?:df|mount) -)/;

/** Any other failure keeps its text, without the clauses that need a shell or name internals. */
export function describeFailure(error: unknown): string {
  const message = errorMessage(error);
  for (const [pattern, text] of FROM_CLUSTER.test(message) ? JOIN_FAILURES : []) {
    const match = pattern.exec(message);
    if (match !== null) return text.replace('$1', () => match[1] ?? '');
  }
  const clauses = explainCommandError(error, false).split('; ');
  const shown = clauses.filter((clause) => !INTERNAL.test(clause));
  if (shown.length === clauses.length) return shown.join('; ');
  return `${shown.join('; ') || 'The operation has failed'}. Try again, and contact your vendor if it fails again`;
}
