/** libdqlite's own test suites, and our tests that use its fixtures, on the patched source. */
import { beforeAll, describe, expect, it } from 'vitest';
import { SERIES } from '../series.mjs';
import { run, tail } from '../support/run.mjs';
import { useBuilder, type Build } from './build.fixture.js';
import { REPORTS } from './reports.fixture.js';

interface Suite {
  readonly program: string;
  readonly args?: readonly string[];
  /** The tests that contradict one of our patches, each with the reason. They must fail, and no other test may. */
  readonly expectedFailures?: Readonly<Record<string, string>>;
}

const WRITER_WAITS =
  'Without a busy timeout, the test expects a second writer to fail immediately. Our write queue lets it wait for 1 s.';

const SUITES: readonly Suite[] = [
  {
    program: 'integration-test',
    expectedFailures: {
      'cluster/dataOnNewNode':
        "Its last assertion expects the remaining voter to lead in its predecessor's term. Ours begins a new one.",
    },
  },
  { program: 'raft-uv-integration-test' },
  {
    program: 'unit-test',
    expectedFailures: {
      'concurrency/exec/open': WRITER_WAITS,
      'concurrency/exec/tx': WRITER_WAITS,
    },
  },
  // By default, the compression tests use buffers of up to 2 GB.
  { program: 'raft-core-unit-test', args: ['--param', 'len', '4194304'] },
  { program: 'raft-core-integration-test' },
  { program: 'raft-core-fuzzy-test' },
  { program: 'raft-uv-unit-test' },
  { program: 'patch-test' },
];

const SUITE_TIMEOUT_MS = 300_000;

/**
 * The arguments of `unshare` for a network that has only a loopback interface. The tests use fixed ports and abstract
 * sockets, which would collide with other programs, and they resolve made-up host names.
 */
const PRIVATE_NETWORK = [
  '--map-root-user',
  '--net',
  'sh',
  '-c',
  'PATH="$PATH:/usr/sbin:/sbin" ip link set lo up && exec "$@" 2>&1',
  'sh',
];

/** munit prints the result after the name of a test, or on one indented line for each set of parameters. */
function failuresIn(output: string): { name: string; details: string }[] {
  return output
    .split(/^(?=\w+\/[\w/-]+ *(?:\[ [A-Z]+ +\]|$))/m)
    .filter((details) => /\[ (?:FAIL|ERROR) +\]/.test(details))
    .map((details) => ({ name: details.split(/[\s[]/, 1).join(), details }));
}

describe("libdqlite's test suites", () => {
  const buildPrograms = useBuilder();
  let build: Build;

  beforeAll(async () => {
    const tests = SERIES.flatMap((patch) => patch.tests);
    build = await buildPrograms(
      SUITES.map(({ program }) => program),
      '-O0 -w',
      { reports: REPORTS.filter(({ name }) => tests.includes(`libs/engine/upstream/${name}.md`)) },
    );
  });

  it.concurrent.for(SUITES)(
    '$program has only the expected failures',
    async ({ program, args = [], expectedFailures = {} }, { annotate }) => {
      const { output } = await run('unshare', [...PRIVATE_NETWORK, `./${program}`, ...args], {
        cwd: build.tree,
        env: { ...build.env, SKIP_STRESS: '1' },
        timeoutMs: SUITE_TIMEOUT_MS,
      });

      const [summary = '', passed, total] = /^(\d+) of (\d+) .*successful.*$/m.exec(output) ?? [];
      expect(summary, `${program} did not finish:\n${tail(output)}`).not.toBe('');
      await annotate(summary);
      const failures = failuresIn(output);
      const report = failures.map(({ details }) => details).join('');
      expect(failures.map(({ name }) => name).toSorted(), report).toEqual(
        Object.keys(expectedFailures).toSorted(),
      );
      // Detects a failure that the parser has missed.
      expect(report.match(/\[ (?:FAIL|ERROR) +\]/g) ?? []).toHaveLength(
        Number(total) - Number(passed),
      );
    },
  );
});
