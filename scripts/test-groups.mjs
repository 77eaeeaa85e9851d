/** Assigns every test file to a group. CONTRIBUTING.md says which group a change needs. */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';

const root = dirname(import.meta.dirname);
const TEST_FILE = /[.-](?:spec|test)\.[cm]?[jt]sx?$/;
const UNIT_TEST = /(?<!\.integration|\.fuzz)\.spec\.ts$/;
const GENERATED = /^(?:\..*|node_modules|dist|build|coverage)$/;
/** Tests of the group `packaging` install these projects, and run their tests there. */
const STANDALONE_PROJECTS = ['examples', 'libs/create/template'];

/** Unit tests that take more than three seconds of CPU time, or wait for real timeouts. */
const SLOW_UNIT_TESTS = [
  'libs/dqlite/src/app/files/raft-damage.spec.ts',
  'libs/dqlite/src/client/batching/group-commit.spec.ts',
  'libs/dqlite/src/client/leader/leader-watch.spec.ts',
  'libs/dqlite/src/process/busy-application.spec.ts',
  'libs/dqlite/src/process/pinned-engine.spec.ts',
  'libs/dqlite/src/process/tunnel.spec.ts',
  'libs/microcluster/src/auth/users/passwords.spec.ts',
  'libs/microcluster/src/cluster/hooks/nest-hooks.spec.ts',
  'libs/microcluster/src/database/application/application-data-source.spec.ts',
  'libs/microcluster/src/database/engine/move-to-dqlite.spec.ts',
  'libs/microcluster/src/database/migrations/apply/historic-databases.spec.ts',
  'libs/microcluster/src/http/listeners/listener-set.spec.ts',
  'libs/microcluster/src/http/routing/guard-table.spec.ts',
  'libs/microcluster/src/module/lifecycle.spec.ts',
  'libs/microcluster/src/operations/backup/backup.spec.ts',
  'libs/microcluster/src/operations/recovery/load-archive.spec.ts',
  'libs/microcluster/src/state/certificates/uploaded-files.spec.ts',
  'libs/services/src/cache/keyv-suite.spec.ts',
  'libs/services/src/changes/change-feed.spec.ts',
  'libs/services/src/changes/handlers.spec.ts',
  'libs/services/src/common/decorated-methods.spec.ts',
  'libs/services/src/files/file-usage.spec.ts',
  'libs/services/src/files/files-http.spec.ts',
  'libs/services/src/files/files.spec.ts',
  'libs/services/src/leases/leases.spec.ts',
  'libs/services/src/locks/locks.spec.ts',
  'libs/services/src/queue/interruptions.spec.ts',
  'libs/services/src/queue/job-claims.spec.ts',
  'libs/services/src/queue/long-operations.spec.ts',
  'libs/services/src/queue/queue.spec.ts',
  'libs/services/src/schedule/nest-parity.spec.ts',
  'libs/services/src/schedule/schedule.spec.ts',
  'libs/testing/src/cluster/test-cluster.spec.ts',
  'libs/testing/src/extensions/extensions.spec.ts',
  'scripts/reference.spec.ts',
];

/**
 * A file belongs to the first group that matches it. A string matches the beginning of the path. `tools` are the
 * entries of `ci-tools/tools.mjs` that the tests need. `.ci/run` adds the groups that repeat tests on other versions.
 *
 * @type {Readonly<Record<string, {files: readonly (string | RegExp)[], tools?: readonly string[]}>>}
 */
export const GROUPS = {
  core: {
    files: [
      ...SLOW_UNIT_TESTS,
      /\.fuzz\.spec\.ts$/,
      'libs/dqlite/test/disk/log-check.',
      'libs/dqlite/test/faults/',
      'libs/dqlite/test/typeorm-contract/',
      'libs/microcluster/test/simulation/',
      'libs/services/src/failover.',
      'test/cluster/three-members.',
      'test/conformance/',
      'test/console/smoke.',
      'test/faults/short.',
      'test/golden/golden.',
      'test/management/require-scope.',
      'test/management/routes.',
      'test/management/users.',
      'test/releases/',
      'test/tour/upgrade.',
    ],
    tools: ['chromium'],
  },
  quick: { files: [UNIT_TEST, 'test/tour/'] },
  engine: { files: ['libs/engine/', 'libs/dqlite/test/engine/'] },
  database: {
    files: ['libs/dqlite/', 'test/cluster/', 'test/disk/', 'test/faults/', 'test/kill/'],
    tools: ['xfsprogs'],
  },
  limits: { files: ['test/limits/'] },
  ported: {
    files: ['test/ported/'],
    tools: ['mariadb-server-core', 'mysql-server', 'postgresql-15'],
  },
  membership: {
    files: [
      'libs/microcluster/src/state/',
      'test/addresses/',
      'test/failpoints/',
      'test/formation/',
      'test/hooks/',
      'test/membership/',
      'test/address-change/',
    ],
    tools: ['keepalived'],
  },
  upgrades: {
    files: [
      'libs/microcluster/src/cluster/upgrade/',
      'libs/microcluster/src/database/',
      'libs/microcluster/src/tooling/',
      'test/upgrades/',
    ],
  },
  http: {
    files: [
      'test/audit/',
      'test/credentials/',
      'test/hostile-input/',
      'test/lifecycle/',
      'test/management/',
      'test/openapi/',
      'test/overload/',
      'test/servers/',
      'test/wrong-input/',
    ],
    tools: ['haproxy'],
  },
  operations: {
    files: [
      'libs/microcluster/src/operations/',
      'test/backups/',
      'test/cli/',
      'test/golden/backups.',
      'test/recovery/',
      'test/service/',
      'test/status/',
    ],
    tools: ['age', 'seaweedfs'],
  },
  services: { files: ['libs/services/', 'libs/testing/', 'test/example/', 'test/services/'] },
  years: { files: ['test/clocks/', 'test/soak/'] },
  console: { files: ['libs/console/', 'test/console/'], tools: ['chromium'] },
  guides: { files: ['test/docs/'] },
  site: { files: ['test/site/'], tools: ['chromium'] },
  packaging: {
    files: ['libs/create/', 'test/bundle/', 'test/containers/', 'test/package/'],
    tools: [
      'bind9-dnsutils',
      'buildah',
      'chromium',
      'dnsmasq-base',
      'docker-compose',
      'etcd',
      'haproxy',
      'keepalived',
      'kubernetes-client',
      'kubernetes-server',
      'lintian',
      'npm-11',
      'npm-12',
      'pnpm',
      'systemd',
      'verdaccio',
    ],
  },
  interop: { files: ['test/interop/'], tools: ['go-microcluster'] },
  scripts: { files: ['scripts/', 'test/scripts/'], tools: ['actionlint'] },
};

/** @type {(file: string, pattern: string | RegExp) => boolean} */
export const matches = (file, pattern) =>
  typeof pattern === 'string' ? file.startsWith(pattern) : pattern.test(file);

/** @type {(file: string) => string | undefined} */
export const groupOf = (file) =>
  Object.keys(GROUPS).find((name) => GROUPS[name].files.some((pattern) => matches(file, pattern)));

/**
 * Every file that is named like a test, relative to the repository.
 *
 * @returns {string[]}
 */
export function testFiles(folder = '') {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return TEST_FILE.test(path) ? [path] : [];
    return GENERATED.test(entry.name) || STANDALONE_PROJECTS.includes(path) ? [] : testFiles(path);
  });
}

/**
 * @param {readonly string[]} names
 * @returns {string[]} the absolute paths of the test files of these groups
 * @throws {Error} if a group does not exist
 */
export function filesOf(names) {
  const unknown = names.find((name) => !Object.hasOwn(GROUPS, name));
  if (unknown !== undefined) {
    throw new Error(
      `Unknown group "${unknown}". The groups are: ${Object.keys(GROUPS).join(', ')}`,
    );
  }
  return testFiles()
    .filter((file) => names.includes(groupOf(file)))
    .map((file) => join(root, file));
}

// For .ci/run: one line for each group, with its name and its tools.
if (process.argv[1] === import.meta.filename) {
  for (const [name, { tools = [] }] of Object.entries(GROUPS)) console.log(name, ...tools);
}
