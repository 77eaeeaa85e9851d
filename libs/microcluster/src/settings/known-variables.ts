/** Finds misspelled environment variables. */
import { variableIn, type Environment } from './s3-settings.js';

const PREFIX = /^MICROCLUSTER_/i;

/** The variables of all our packages, because they may share an environment file. A test compares it with the source. */
export const KNOWN_VARIABLES: readonly string[] = [
  'MICROCLUSTER_ADDRESS',
  'MICROCLUSTER_API_TOKEN_FILE',
  'MICROCLUSTER_BACKUP_DIRECTORY',
  'MICROCLUSTER_BACKUP_INTERVAL',
  'MICROCLUSTER_BACKUP_KEEP',
  'MICROCLUSTER_BACKUP_KEEP_DAILY',
  'MICROCLUSTER_BACKUP_KEEP_HOURLY',
  'MICROCLUSTER_BACKUP_RECIPIENTS',
  'MICROCLUSTER_BACKUP_S3_URL',
  'MICROCLUSTER_BACKUP_S3_ADDRESSING_STYLE',
  'MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE',
  'MICROCLUSTER_BACKUP_S3_ENDPOINT',
  'MICROCLUSTER_BACKUP_S3_REGION',
  'MICROCLUSTER_CA_FILE',
  'MICROCLUSTER_DRAIN_TIMEOUT',
  'MICROCLUSTER_ENGINE',
  'MICROCLUSTER_ENGINE_LOOP_THREAD',
  'MICROCLUSTER_ENGINE_SOURCE',
  'MICROCLUSTER_FAILURE_DOMAIN',
  'MICROCLUSTER_FINGERPRINT',
  'MICROCLUSTER_FOUNDERS',
  'MICROCLUSTER_HANDOVER_TIMEOUT',
  'MICROCLUSTER_HEARTBEAT',
  'MICROCLUSTER_JOIN_ONLY',
  'MICROCLUSTER_KEEP_TEST_FILES',
  'MICROCLUSTER_LIBDQLITE',
  'MICROCLUSTER_LISTEN_ADDRESS',
  'MICROCLUSTER_LOG_FORMAT',
  'MICROCLUSTER_LOG_LEVEL',
  'MICROCLUSTER_MANAGEMENT_ADDRESS',
  'MICROCLUSTER_MANAGEMENT_HOST_NAMES',
  'MICROCLUSTER_MANAGEMENT_URL',
  'MICROCLUSTER_METRICS',
  'MICROCLUSTER_NAME',
  'MICROCLUSTER_NETWORK_LATENCY',
  'MICROCLUSTER_PLAN_DIRECTORY',
  'MICROCLUSTER_PROBE_TIMEOUT',
  'MICROCLUSTER_READY_TIMEOUT',
  'MICROCLUSTER_REQUEST_TIMEOUT',
  'MICROCLUSTER_SECRET_FILE',
  'MICROCLUSTER_SQLITE_SOURCE',
  'MICROCLUSTER_STALL_TIMEOUT',
  'MICROCLUSTER_TEST_SIZE_THRESHOLD',
  'MICROCLUSTER_TRY_UPDATES',
  'MICROCLUSTER_URL',
  'MICROCLUSTER_VIRTUAL_ADDRESS',
  'MICROCLUSTER_VIRTUAL_INTERFACE',
  'MICROCLUSTER_VIRTUAL_ROUTER_ID',
  'MICROCLUSTER_VOTERS',
  'MICROCLUSTER_WITNESS',
  'SCHEMA_UPDATE',
  'SOCKET_GROUP',
  'STATE_DIR',
];

/** Matches `NAME=value` for what Kubernetes injects for a service, such as `microcluster` or `microcluster-members`. */
const SERVICE_LINK =
  /^\w+_(?:SERVICE_(?:HOST|PORT\w*)=|PORT_\d+_(?:TCP|UDP|SCTP)\w*=|PORT=(?:tcp|udp|sctp):)/;
/** Two swapped letters in a name of four still reach this. */
const MIN_SIMILARITY = 0.4;

/** The `MICROCLUSTER_` variables that have a value, and that no package reads. */
export function unknownVariables(environment: Environment): string[] {
  return Object.keys(environment)
    .filter((name) => PREFIX.test(name) && !KNOWN_VARIABLES.includes(name))
    .filter(
      (name) => variableIn(environment, name) && !SERVICE_LINK.test(`${name}=${environment[name]}`),
    )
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
  return (2 * [...left].filter((pair) => right.has(pair)).length) / (left.size + right.size);
}

function letterPairs(name: string): Set<string> {
  const text = `_${name.replace(PREFIX, '').toUpperCase()}_`;
  return new Set(Array.from({ length: text.length - 1 }, (_, at) => text.slice(at, at + 2)));
}
