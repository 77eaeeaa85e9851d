/** Finds misspelled environment variables. */
import { isNearMiss } from './near-miss.js';
import { variableIn, type Environment } from './read-settings.js';
import { SETTING_ENTRIES } from './settings-table.js';

const PREFIX = /^MICROCLUSTER_/i;

/** The variables of all our packages, because they may share an environment file. A test compares it with the source. */
export const KNOWN_VARIABLES: readonly string[] = [
  ...SETTING_ENTRIES.flatMap(([, { variable, flagVariable }]) => variable ?? flagVariable ?? []),
  // The daemon's variables that have no option in the module.
  'MICROCLUSTER_PACKAGE_DEFAULTS',
  'MICROCLUSTER_PROGRAM_NAME',
  'MICROCLUSTER_TRY_UPDATES',
  'MICROCLUSTER_TRY_UPDATES_JSON',
  'MICROCLUSTER_UPDATE_CONFIG',
  'MICROCLUSTER_VIRTUAL_ADDRESS',
  'SCHEMA_UPDATE',
  'STATE_DIR_ALLOW_TMPFS',
  // microctl
  'MICROCLUSTER_API_TOKEN_FILE',
  'MICROCLUSTER_CA_FILE',
  'MICROCLUSTER_FINGERPRINT',
  'MICROCLUSTER_URL',
  'MICROCLUSTER_VIRTUAL_INTERFACE',
  'MICROCLUSTER_VIRTUAL_ROUTER_ID',
  // The engine and its build
  'MICROCLUSTER_ENGINE_LOOP_THREAD',
  'MICROCLUSTER_ENGINE_SOURCE',
  'MICROCLUSTER_LIBDQLITE',
  'MICROCLUSTER_SQLITE_SOURCE',
  // The tools and tests
  'MICROCLUSTER_INSTALLER_STARTS_SERVICE',
  'MICROCLUSTER_KEEP_TEST_FILES',
  'MICROCLUSTER_PLAN_DIRECTORY',
  'MICROCLUSTER_SIGNING_KEY_FILE',
  'MICROCLUSTER_TEST_SIZE_THRESHOLD',
].toSorted();

/** Matches `NAME=value` for what Kubernetes or Docker injects for a service, such as `microcluster` or `microcluster-members`. */
const SERVICE_LINK =
  /^\w+_(?:SERVICE_(?:HOST|PORT\w*)=|PORT_\d+_(?:TCP|UDP|SCTP)\w*=|PORT=(?:tcp|udp|sctp):|NAME=\/|ENV_)/;
/** Matches `NAME=value` for an attempt to set the recipients under any name, which would leave backups unencrypted. */
const ANY_RECIPIENTS =
  /^MICROCLUSTER_.*(?:BACKUP.*RECIPIENT.*=|=\W*age1)|^BACKUPS?_RECIPIENTS?=\W*age1/i;
/** Two swapped letters in a name of four still reach this. */
const MIN_SIMILARITY = 0.4;

/** The `MICROCLUSTER_` variables that have a value, and that no package reads. */
export function unknownVariables(environment: Environment): string[] {
  return otherVariables(environment).filter((name) => PREFIX.test(name));
}

/** Each variable that is a near miss of one of `candidates`, with that name. */
export function misspelledVariables(
  environment: Environment,
  candidates: readonly string[],
): [name: string, intended: string][] {
  return otherVariables(environment).flatMap((name) => {
    const intended = ANY_RECIPIENTS.test(`${name}=${environment[name]}`)
      ? candidates.find((known) => known === 'MICROCLUSTER_BACKUP_RECIPIENTS')
      : candidates.find((known) => isNearMiss(name, known));
    return intended === undefined ? [] : [[name, intended]];
  });
}

function otherVariables(environment: Environment): string[] {
  return Object.keys(environment)
    .filter((name) => !KNOWN_VARIABLES.includes(name) && variableIn(environment, name))
    .filter((name) => !SERVICE_LINK.test(`${name}=${environment[name]}`))
    .toSorted();
}

/** The most similar known name, or `undefined` if none is similar. */
export function nearestVariable(name: string): string | undefined {
  const scores = KNOWN_VARIABLES.map((known) => similarity(name, known));
  const best = Math.max(...scores);
  return best < MIN_SIMILARITY ? undefined : KNOWN_VARIABLES[scores.indexOf(best)];
}

/** The Dice coefficient of the letter pairs. By edit distance, `BACKUP_DIR` would be nearest to `BACKUP_KEEP`. */
function similarity(a: string, b: string): number {
  const [left, right] = [letterPairs(a), letterPairs(b)];
  return (2 * left.intersection(right).size) / (left.size + right.size);
}

function letterPairs(name: string): Set<string> {
  const text = `_${name.replace(PREFIX, '').toUpperCase()}_`;
  return new Set(Array.from({ length: text.length - 1 }, (_, at) => text.slice(at, at + 2)));
}
