/**
 * The tests of access and data safety, which run by default however long they take. `test-groups.spec.ts` fails if one
 * of them moves to a later group. A string matches the beginning of a path.
 */

const nest = (...paths) => paths.map((path) => `libs/microcluster/src/${path}`);
const services = (...paths) => paths.map((path) => `libs/services/src/${path}`);

/** The unit tests that `npm test` must run: the checks that admit a caller, and the flushes of state files. */
export const REQUIRED_IN_QUICK = [
  'libs/dqlite/src/atomic-file',
  'libs/dqlite/src/client/unknown-outcome.',
  'libs/dqlite/src/typeorm/transactions/retry-calls.',
  ...nest(
    'auth/credentials/',
    'auth/setup/',
    'auth/users/',
    'cluster/join/admi',
    'database/tables/tokens-table.',
    'http/access/',
    'http/authorization/',
    'http/routing/guard',
    'http/routing/routing.',
    'http/routing/server-placements.',
    'module/access-validator.',
    'module/microcluster.module.',
    'module/wrong-member.',
    'protocol/scopes.',
    'state/trust/',
  ),
];

/** The unit tests that `.ci/run` must run, in `quick` or in `core`. Whole packages are listed, to include new files. */
export const REQUIRED_BY_DEFAULT = [
  'libs/console/src/',
  'libs/dqlite/src/',
  'libs/microcluster/',
  ...services(
    'changes/',
    'files/files.',
    'leases/',
    'locks/',
    'queue/',
    'schedule/schedule',
    'throttler/',
  ),
];

/** The tests of atomicity, isolation and Raft's safety, which `core` takes from the group `contract`. */
export const DATABASE_SAFETY_TESTS = [
  'disk/later-format.',
  'faults/safety.',
  'typeorm-contract/added-values.',
  'typeorm-contract/after-commit.',
  'typeorm-contract/ambient-transactions.',
  'typeorm-contract/batch-group-commit.',
  'typeorm-contract/comparison/',
  'typeorm-contract/consistency.',
  'typeorm-contract/exact-values.',
  'typeorm-contract/failed-saves.',
  'typeorm-contract/last-write.',
  'typeorm-contract/local-reads.',
  'typeorm-contract/nested.spec.',
  'typeorm-contract/optimistic',
  'typeorm-contract/quoted-names.',
  'typeorm-contract/rebuilds.',
  'typeorm-contract/schema-edits.',
  'typeorm-contract/stopped-sequences.',
  'typeorm-contract/transactions.',
].map((path) => `libs/dqlite/test/${path}`);
