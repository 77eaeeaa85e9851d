/** The groups of tests: which files they run, which changes they cover, how long they take, and their shards. */
import { DATABASE_SAFETY_TESTS } from './critical-tests.mjs';
import { LOW_RISK_UNIT_TESTS, SLOW_UNIT_TESTS } from './slow-unit-tests.mjs';

/**
 * A string in `files` or `covers` matches the beginning of a path.
 *
 * @typedef {object} Group
 * @property {string} about
 * @property {number} minutes its duration on two cores at 2.0 GHz
 * @property {readonly (string | RegExp)[]} files A test file belongs to the first group that matches it. A group without
 *   files repeats other tests on other versions, and is a function in `.ci/run`.
 * @property {readonly (string | RegExp)[]} covers the paths whose change needs the group, in addition to the files beside
 *   its tests that are no tests themselves
 * @property {readonly string[]} [tools] the entries of `ci-tools/tools.mjs` that its tests need
 */

export const UNIT_TEST = /(?<!\.integration|\.fuzz)\.spec\.ts$/;
const MANIFEST = /^libs\/[^/]+\/package\.json$/;
const nest = (...folders) => folders.map((folder) => `libs/microcluster/src/${folder}`);

/** Every change needs these groups. They have the tests of `critical-tests.mjs`. */
export const DEFAULT_GROUPS = ['quick', 'core'];

/** A change to one of these needs every group. */
export const SHARED = [
  'package-lock.json',
  'package.json',
  'scripts/build.mjs',
  'scripts/demo/launcher.mjs',
  'scripts/namespaces.mjs',
  'test/support/',
  'tsconfig.base.json',
  'vitest.config.ts',
];

/** @type {Readonly<Record<string, Group>>} */
export const GROUPS = {
  core: {
    about:
      "Slow unit tests, transactions, Raft's safety, fuzz tests, conformance, and all releases' data and programs",
    minutes: 10,
    files: [
      ...SLOW_UNIT_TESTS,
      ...DATABASE_SAFETY_TESTS,
      /\.fuzz\.spec\.ts$/,
      'libs/microcluster/test/simulation/',
      'test/bundle/command.',
      'test/bundle/migration-check.',
      'test/conformance/',
      'test/console/smoke.',
      'test/golden/golden.',
      'test/management/cut-off-leader.',
      'test/management/require-scope.',
      'test/management/reset.',
      'test/management/routes.',
      'test/recovery/lost-members.',
      'test/releases/',
      'test/tour/upgrade.',
    ],
    covers: [],
    tools: ['chromium'],
  },
  contract: {
    about: "The rest of the TypeORM contract, Raft's liveness, and shared commits under faults",
    minutes: 2,
    files: [
      'libs/dqlite/test/disk/log-check.',
      'libs/dqlite/test/faults/',
      'libs/dqlite/test/typeorm-contract/',
    ],
    covers: ['libs/dqlite/', 'libs/engine/'],
  },
  services: {
    about: 'The services and the test helpers on real clusters',
    minutes: 13,
    files: [
      ...LOW_RISK_UNIT_TESTS,
      /^libs\/(?:services|testing)\/.*\.integration\.spec\.ts$/,
      'test/example/',
      'test/services/',
    ],
    covers: [
      'libs/services/',
      'libs/testing/',
      'libs/dqlite/src/client/',
      'src/',
      ...nest('cluster/bus/', 'database/application/', 'entry/', 'extension-api/', 'test-support/'),
    ],
  },
  harness: {
    about: 'The unit tests of the fault harness, the benchmark and the reports of test runs',
    minutes: 1,
    files: [
      /^(?:scripts\/bench|test\/faults)\/.*(?<!\.integration)\.spec\.ts$/,
      'scripts/test-times.spec.',
    ],
    covers: ['scripts/bench/', 'scripts/test-groups', 'scripts/test-times.', 'test/faults/'],
  },
  quick: {
    about: '`npm test`: the fast unit tests, the access checks, and a tour of real daemons',
    minutes: 2,
    files: [UNIT_TEST, 'test/tour/'],
    covers: [],
  },
  engine: {
    about:
      "The engine's recipe and patches, libdqlite's own suites, and stress tests under sanitizers",
    minutes: 12,
    files: ['libs/engine/', 'libs/dqlite/test/engine/', 'scripts/engine-patches'],
    covers: ['libs/dqlite/src/native/', 'scripts/engine'],
  },
  database: {
    about: 'Database processes, stalls, kills, power cuts, and full or faulty disks',
    minutes: 16,
    files: ['libs/dqlite/', 'test/cluster/', 'test/disk/', 'test/faults/', 'test/kill/'],
    covers: [
      'libs/engine/',
      ...nest(
        'cluster/repair/',
        'database/engine/',
        'operations/compaction/',
        'operations/verification/',
      ),
    ],
    tools: ['xfsprogs'],
  },
  limits: {
    about:
      'Full clusters, and operations that do not fit, under real memory limits and on small disks',
    minutes: 10,
    files: ['test/limits/'],
    covers: [
      'libs/engine/',
      ...nest('database/engine/', 'database/migrations/dry-run/', 'operations/resources/'),
    ],
  },
  ported: {
    about: 'Comparisons with real PostgreSQL, MySQL and MariaDB servers',
    minutes: 8,
    files: ['test/ported/'],
    covers: [
      'libs/dqlite/src/engine/',
      'libs/dqlite/src/sql/',
      'libs/dqlite/src/typeorm/',
      'libs/tools/src/data/',
      ...nest('tooling/data-transfer/', 'tooling/transfer-data.'),
    ],
    tools: ['mariadb-server-core', 'mysql-server', 'postgresql-15'],
  },
  membership: {
    about: 'Joins, removals, hooks, formation, addresses and failpoints',
    minutes: 18,
    files: [
      'libs/microcluster/src/state/',
      'test/address-change/',
      'test/addresses/',
      'test/failpoints/',
      'test/formation/',
      'test/hooks/',
      'test/membership/',
    ],
    covers: [
      'libs/dqlite/src/app/',
      'libs/dqlite/src/client/',
      ...nest('async/', 'client/', 'cluster/', 'core-api/cluster/', 'operations/virtual-address/'),
    ],
    tools: ['keepalived'],
  },
  upgrades: {
    about:
      'Schema and engine upgrades, generated migrations, and an upgrade from the previous release',
    minutes: 10,
    files: [
      ...nest('cluster/upgrade/', 'database/', 'tooling/migration-generator/'),
      'test/upgrades/',
    ],
    covers: ['libs/engine/', ...nest('protocol/', 'tooling/')],
  },
  http: {
    about:
      'Listeners, users, credentials, the audit log, OpenAPI, invalid input, overload and shutdown',
    minutes: 10,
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
    covers: [
      'docs/operate/client-address.md',
      ...nest(
        'auth/',
        'compat/',
        'core-api/',
        'errors/',
        'http/',
        'logging/',
        'module/',
        'operations/overload/',
        'settings/',
      ),
    ],
    tools: ['haproxy'],
  },
  operations: {
    about: 'The command line, backups of all releases, imports, recovery, the status and systemd',
    minutes: 10,
    files: [
      'libs/microcluster/src/operations/',
      'test/backups/',
      'test/cli/',
      'test/golden/backups.',
      'test/recovery/',
      'test/service/',
      'test/status/',
    ],
    covers: [
      'libs/cli/',
      'test/golden/',
      ...nest('core-api/operations/', 'database/copy/', 'microcluster-control.'),
    ],
    tools: ['age', 'seaweedfs'],
  },
  years: {
    about: 'Wrong clocks, expired certificates, and the soak test',
    minutes: 8,
    files: ['test/clocks/', 'test/soak/'],
    covers: [
      /^libs\/dqlite\/src\/[^/]+$/,
      'libs/services/src/schedule/',
      ...nest('cluster/certificates/', 'cluster/clock/', 'state/certificates/'),
    ],
  },
  console: {
    about: 'The console in a browser',
    minutes: 14,
    files: ['libs/console/', 'test/console/'],
    covers: ['scripts/console-ui.', ...nest('auth/', 'core-api/auth/', 'operations/status/')],
    tools: ['age', 'chromium', 'seaweedfs'],
  },
  guides: {
    about: 'The links, code blocks and commands of the manual',
    minutes: 12,
    files: ['test/docs/'],
    covers: [/\.md$/, /^libs\/[^/]+\/api\//, 'libs/tools/src/migration/'],
  },
  site: {
    about: "The site's build, links and search",
    minutes: 5,
    files: ['test/site/'],
    covers: ['docs/', 'scripts/site/'],
    tools: ['chromium'],
  },
  appliance: {
    about: 'The `.deb` under systemd, the DNS example, and containers',
    minutes: 31,
    files: ['test/containers/', /^test\/package\/(?:another-service|appliance|deb|dns-)/],
    covers: [
      'docs/develop/control-another-service.md',
      'docs/operate/deploy.md',
      'examples/dns/',
      'libs/create/template/',
      'libs/tools/src/bundle/',
      'libs/tools/src/deb/',
      'libs/tools/src/update/',
      'test/package/broken-engine.ts',
      'test/package/generated-project.ts',
      'test/package/throwaway-root.ts',
      'test/package/zone-webhook.mjs',
    ],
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
      'systemd',
    ],
  },
  updates: {
    about: 'Signed updates under systemd: the installer, and rollouts of the DNS example',
    minutes: 48,
    files: ['test/package/update-'],
    covers: [
      'examples/dns/',
      'libs/console/ui/pages/updates/',
      'libs/tools/src/deb/',
      'libs/tools/src/installer/',
      'libs/tools/src/update/',
      /^test\/package\/(?:dns-browser|dns-machines|throwaway-root)\.ts$/,
      ...nest('operations/update/', 'protocol/installer.'),
    ],
    tools: ['bind9-dnsutils', 'chromium', 'dnsmasq-base', 'keepalived', 'lintian', 'systemd'],
  },
  projects: {
    about:
      'Generated projects, the tutorial, the development cluster, bundles and the notes example',
    minutes: 12,
    files: [
      'libs/create/',
      'test/bundle/',
      /^test\/package\/(?:broken-engine|dev|example|generated-project|tutorial)\b/,
    ],
    covers: [
      'docs/develop/test-your-application.md',
      'docs/reference/packaging.md',
      'docs/tutorial.md',
      'examples/notes/',
      'libs/tools/',
    ],
  },
  installers: {
    about:
      'The packages, and their installation with npm, pnpm and Yarn: from a folder, a git URL and a registry',
    minutes: 25,
    files: ['test/package/'],
    covers: [
      MANIFEST,
      'docs/develop/update-the-framework.md',
      'docs/install.md',
      'libs/create/src/',
      'libs/engine/cache.mjs',
      'libs/engine/recipe.mjs',
      /^scripts\/(?:pack|prepare|publish|release)\b/,
      /^test\/package\/(?:dev-run|generated-project|tutorial)\.ts$/,
    ],
    tools: ['npm-11', 'npm-12', 'pnpm', 'verdaccio'],
  },
  interop: {
    about: 'Clusters with Go members, and the client under an unpatched leader',
    minutes: 2,
    files: ['test/interop/'],
    covers: [
      'libs/dqlite/src/client/connection/',
      'libs/dqlite/src/transport/',
      'libs/dqlite/src/wire/',
      ...nest('core-api/cluster/', 'protocol/'),
    ],
    tools: ['go-microcluster'],
  },
  scripts: {
    about: 'The demo, the benchmark, the workflow and the types of the fixtures',
    minutes: 2,
    files: ['scripts/', 'test/scripts/'],
    covers: ['.ci/', '.github/', /\.fixture\.ts$/],
    tools: ['actionlint'],
  },
  newest: {
    about: 'The unit tests and the tour on the newest dependencies',
    minutes: 7,
    files: [],
    covers: [MANIFEST, /\/compat\//, 'scripts/on-newest.mjs'],
  },
};

/**
 * Each shard takes less than an hour. A shard fails if it skips a test in all of its steps, so `newest` stays with the
 * groups whose tests it repeats.
 *
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const SHARDS = {
  base: ['quick', 'core', 'contract', 'database', 'harness', 'newest'],
  storage: ['engine', 'limits', 'ported', 'years', 'interop'],
  cluster: ['membership', 'upgrades', 'operations'],
  features: ['http', 'services', 'console', 'guides'],
  deployment: ['appliance', 'site'],
  updates: ['updates'],
  installation: ['projects', 'installers', 'scripts'],
};
