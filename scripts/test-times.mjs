/**
 * Shows where a test run spends its time. As a Vitest reporter, this module appends the start and the end of each test
 * file to `$TEST_TIMES`. `node scripts/test-times.mjs FILE` then prints the groups and the slowest files.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { groupOf } from './test-groups.mjs';

const SLOWEST_FILES = 10;

/** @typedef {{file: string, start: number, end: number}} FileRun The times are in milliseconds. */

/** Vitest's JSON report omits the imports and `beforeAll()`, where many files form their clusters. */
export default class TimesReporter {
  #starts = new Map();

  onTestModuleQueued({ relativeModuleId: file }) {
    this.#starts.set(file, Date.now());
  }

  onTestModuleEnd({ relativeModuleId: file }) {
    const run = { file, start: this.#starts.get(file), end: Date.now() };
    appendFileSync(process.env['TEST_TIMES'], `${JSON.stringify(run)}\n`);
  }
}

/**
 * Files of several groups run at once. They share each period equally, so the groups add up to the elapsed time.
 *
 * @param {readonly FileRun[]} runs
 * @returns {Map<string, number>} milliseconds by group
 */
function groupTimes(runs) {
  const moments = runs.flatMap(({ start, end }) => [start, end]).toSorted((a, b) => a - b);
  const times = new Map();
  for (const [index, to] of moments.slice(1).entries()) {
    const from = moments[index];
    const running = runs.filter(({ start, end }) => start <= from && to <= end);
    for (const group of running.map(({ file }) => groupOf(file))) {
      times.set(group, (times.get(group) ?? 0) + (to - from) / running.length);
    }
  }
  return times;
}

/** @type {(runs: readonly FileRun[]) => string[]} */
export function describeTimes(runs) {
  const slowestFirst = (times) =>
    times
      .toSorted(([, a], [, b]) => b - a)
      .map(([name, ms]) => `${String(Math.round(ms / 1000)).padStart(6)} s  ${name}`);
  const files = runs.map(({ file, start, end }) => [file, end - start]);
  return [
    'Slowest files:',
    ...slowestFirst(files).slice(0, SLOWEST_FILES),
    'Groups:',
    ...slowestFirst([...groupTimes(runs)]),
  ];
}

if (process.argv[1] === import.meta.filename) {
  const lines = readFileSync(process.argv[2], 'utf8').trimEnd().split('\n');
  console.log(describeTimes(lines.map((line) => JSON.parse(line))).join('\n'));
}
