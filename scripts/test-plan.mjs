/** Turns the arguments of `.ci/run` into its steps, and prints one on each line. `.ci/run --help` describes them. */
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import { groupOf, testFiles } from './test-groups.mjs';
import { changedPaths, patchTests, testsFor } from './test-groups/changes.mjs';
import { DEFAULT_GROUPS, GROUPS, SHARDS } from './test-groups/groups.mjs';

/** @typedef {string[]} Step the name of a function `step_NAME` in `.ci/run`, and its arguments */

const USAGE = `Usage: .ci/run [GROUP... | --since REV | --patches | --shard NAME | --full] [--dry-run]

  (nothing)     what every change needs: quick, lint, format, types, build, the demo and core
  GROUP...      only these groups
  --since REV   the changed test files, what every change needs, and then the groups that the changes affect
  --patches     the tests that the engine's patches name
  --shard NAME  one part of --full
  --full        everything; fails if a test is skipped without a listed reason
  --dry-run     print the steps instead of running them`;

const minutesOf = (groups) => groups.reduce((sum, name) => sum + GROUPS[name].minutes, 0);

function help() {
  const row = (name, minutes, text) =>
    `  ${name.padEnd(13)}${String(minutes).padStart(3)} min  ${text}`;
  const shards = Object.entries(SHARDS).map(([name, groups]) =>
    row(name, minutesOf(groups), groups.join(', ')),
  );
  const groups = Object.entries(GROUPS).map(([name, { minutes, about }]) =>
    row(name, minutes, about),
  );
  return [USAGE, '\nShards:', ...shards, '\nGroups:', ...groups].join('\n');
}

/** @type {(kind: string, known: object, name: string) => void} */
function assertKnown(kind, known, name) {
  if (Object.hasOwn(known, name)) return;
  throw new Error(`Unknown ${kind} "${name}". The ${kind}s are: ${Object.keys(known).join(' ')}`);
}

/**
 * One run of Vitest, after the tools of the files' groups.
 *
 * @type {(label: string, files: string[]) => Step[]}
 */
function runFiles(label, files) {
  if (files.length === 0) return [];
  const tools = new Set(files.flatMap((file) => GROUPS[groupOf(file)]?.tools ?? []));
  return [...(tools.size > 0 ? [['tools', ...tools]] : []), ['files', label, ...files]];
}

/**
 * Runs the files of these groups together, so that no CPU is idle at the end of each one.
 *
 * @type {(names: string[], options?: {checks?: boolean, except?: string[]}) => Step[]}
 */
function runGroups(names, { checks = false, except = [] } = {}) {
  const together = names.filter((name) => name !== 'quick' && GROUPS[name].files.length > 0);
  const files = testFiles().filter(
    (file) => together.includes(groupOf(file)) && !except.includes(file),
  );
  return [
    ...(names.includes('quick') ? [['quick'], ...(checks ? [['checks']] : [])] : []),
    ...runFiles(together.join(), files),
    ...names.filter((name) => GROUPS[name].files.length === 0).map((name) => ['versions', name]),
  ];
}

/**
 * @param {readonly string[]} paths
 * @returns {Step[]}
 */
export function planChanges(paths) {
  const { files, groups } = testsFor(paths);
  return [
    ...runFiles('changed', files),
    ...[...DEFAULT_GROUPS, ...groups].flatMap((name) =>
      runGroups([name], { checks: true, except: files }),
    ),
  ];
}

/** @type {(options: {since?: string, patches?: boolean, shard?: string, full?: boolean}, groups: string[]) => Step[]} */
export function plan({ since, patches, shard, full }, groups) {
  if ([since, patches, shard, full, groups[0]].filter((it) => it !== undefined).length > 1) {
    throw new Error('Specify only one of: groups, --since, --patches, --shard and --full');
  }
  for (const name of groups) assertKnown('group', GROUPS, name);
  if (shard !== undefined) assertKnown('shard', SHARDS, shard);
  if (full || shard !== undefined) {
    const names = full ? Object.keys(GROUPS) : SHARDS[shard];
    return [['setup', '--all'], ...runGroups(names, { checks: true }), ['forbid_skips']];
  }
  let steps;
  if (since !== undefined) steps = planChanges(changedPaths(since, dirname(import.meta.dirname)));
  else if (patches) steps = runFiles('patches', patchTests());
  else if (groups.length > 0) steps = runGroups([...new Set(groups)]);
  else steps = runGroups(DEFAULT_GROUPS, { checks: true });
  // The slower groups need more system packages, such as nftables.
  const isSlow = since !== undefined || groups.some((name) => !DEFAULT_GROUPS.includes(name));
  return [isSlow ? ['setup', '--all'] : ['setup'], ...steps, ['list_skips']];
}

/** @type {(step: Step) => string} */
function describeStep([name, label, ...files]) {
  if (name !== 'files') return [name, label, ...files].join(' ').trim();
  return Object.hasOwn(GROUPS, label.split(',')[0])
    ? `${label} (about ${minutesOf(label.split(','))} min)`
    : [`${label}:`, ...files].join('\n  ');
}

if (process.argv[1] === import.meta.filename) {
  try {
    const [string, boolean] = [{ type: 'string' }, { type: 'boolean' }];
    const options = {
      since: string,
      shard: string,
      patches: boolean,
      full: boolean,
      'dry-run': boolean,
      help: { ...boolean, short: 'h' },
    };
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const steps = values.help ? [] : plan(values, positionals);
    const text = values.help ? help() : values['dry-run'] && steps.map(describeStep).join('\n');
    console.log(text ? `print\n${text}` : steps.map((step) => step.join('\t')).join('\n'));
  } catch (error) {
    console.error(`Error: ${error.message}\nRun .ci/run --help for the options.`);
    process.exitCode = 2;
  }
}
