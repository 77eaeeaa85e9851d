/**
 * Names every test that Vitest's JSON reports show as skipped, with the reason why that is acceptable:
 * `node scripts/skipped-tests.mjs REPORT...`. Exits with 1 if a test has no such reason.
 */
import { readFileSync } from 'node:fs';

/**
 * The tests that a shard or `.ci/run --full` may skip in all of its steps. `name` is a part of the test's full name.
 *
 * @type {readonly {file: string, name: string, reason: string}[]}
 */
export const ALLOWED_SKIPS = [
  {
    file: 'test/address-change/address-change.e2e-spec.ts',
    name: 'five members',
    reason: 'it runs at night, with ALL_FAILPOINTS=1',
  },
  {
    file: 'libs/dqlite/src/process/tunnel.spec.ts',
    name: 'lets the listener close while',
    reason: 'only a node in a child process takes over sockets',
  },
  {
    file: 'libs/microcluster/src/database/engine/engines.spec.ts',
    name: 'on sqlite formats cells by their declared types',
    reason: 'only dqlite converts values by their declared types',
  },
  {
    file: 'libs/dqlite/test/typeorm-contract/ported-functions.spec.ts',
    name: 'on sqlite',
    reason: "they test the pinned engine's SQLite",
  },
  {
    file: 'libs/dqlite/test/typeorm-contract/ported-stored-calls.spec.ts',
    name: 'on sqlite',
    reason: "they test the pinned engine's SQLite",
  },
  {
    file: 'libs/microcluster/src/database/sql/sql-results.spec.ts',
    name: 'on sqlite for Go clients refuse a value',
    reason: 'only dqlite converts values by their declared types',
  },
  {
    file: 'libs/microcluster/src/http/routing/rejections.spec.ts',
    name: 'serves a gateway below the path of a public one',
    reason: "only older versions of Nest's adapter allow nested gateways",
  },
  ...['takes as many round trips', 'waits only once'].map((name) => ({
    file: 'libs/dqlite/test/typeorm-contract/stopped-sequences.spec.ts',
    name,
    reason: 'only the pinned engine checks expectations itself',
  })),
];

const RAN_ELSEWHERE = 'it has run in another step';

/**
 * @param {readonly {testResults: {name: string, assertionResults: {fullName: string, status: string}[]}[]}[]} reports
 * @param {string} root the repository. The group `newest` runs in a copy named `clone`.
 * @returns {{test: string, reason: string | undefined}[]}
 */
export function skippedTests(reports, root) {
  const results = reports
    .flatMap(({ testResults }) => testResults)
    .flatMap(({ name, assertionResults }) => {
      const file = name.replace(name.startsWith(`${root}/`) ? `${root}/` : /^.*\/clone\//, '');
      return assertionResults.map(({ fullName, status }) => ({
        file,
        fullName,
        test: `${file}: ${fullName}`,
        hasRun: status === 'passed' || status === 'failed',
      }));
    });
  const executed = new Set(results.filter(({ hasRun }) => hasRun).map(({ test }) => test));
  const reasons = new Map();
  for (const { file, fullName, test } of results.filter(({ hasRun }) => !hasRun)) {
    const allowed = ALLOWED_SKIPS.find((it) => it.file === file && fullName.includes(it.name));
    reasons.set(test, allowed?.reason ?? (executed.has(test) ? RAN_ELSEWHERE : undefined));
  }
  return Array.from(reasons, ([test, reason]) => ({ test, reason }));
}

if (process.argv[1] === import.meta.filename) {
  const reports = process.argv.slice(2).map((file) => JSON.parse(readFileSync(file, 'utf8')));
  const skipped = skippedTests(reports, process.cwd());
  for (const reason of new Set(skipped.map((it) => it.reason))) {
    console.log(
      reason === undefined
        ? 'Skipped, which a shard and --full reject:'
        : `Skipped, because ${reason}:`,
    );
    for (const { test } of skipped.filter((it) => it.reason === reason)) console.log(`  ${test}`);
    if (reason === undefined) process.exitCode = 1;
  }
}
