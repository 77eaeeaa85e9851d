/** Parses the command line of `npm run test:faults`. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { LAYOUTS, type Layout } from './layouts.js';
import { FAULTS, faultsIn, MINORITY_FAULTS, ROLLING_UPGRADE } from './nemesis/faults/index.js';
import type { RunOptions } from './run.js';
import { isWorkloadName, WORKLOAD_NAMES } from './workloads/index.js';

const NETWORKS = ['auto', 'namespaces', 'loopback'] as const;
const MAX_SEED = 2 ** 31;
/** Large enough for Raft's segments and snapshots, and for the reserved tenth to hold a few of them. */
const DISK_MIB = 512;

/** A seeded run of this many minutes ends with those of `LASTING_FAULTS` that it allows. */
const LONG_RUN_MINUTES = 5;
const LASTING_FAULTS = [
  // All voters keep up, so the overview tolerates a failure.
  'distance',
  'partition-leader',
  'partition-leader-follower',
  'partition-leader-witness',
  'partition-machines',
  'mtu-black-hole',
  'throttle-follower',
  'slow-disk',
  'hang-disk',
];

export const USAGE = `usage: npm run test:faults -- [options]

  --seed N          repeat the run with this seed (default: random)
  --minutes N       minutes of load and faults (default 10)
  --members N       3, 5 (with stand-bys) or 7 (also with a spare) (default 3)
  --layout NAME     instead of --members: ${Object.keys(LAYOUTS).join(', ')} (default: three voters and no witness)
                    the layouts add faults from ${MINORITY_FAULTS.map(({ name }) => name).join(', ')}
  --workload NAMES  comma-separated, from ${WORKLOAD_NAMES.join(', ')} (default: all)
  --clients N       clients of each workload at each member, 1 to 100 (default 1)
  --faults NAMES    comma-separated, from ${FAULTS.map(({ name }) => name).join(', ')} (default: all)
  --throughout NAME keep this fault in effect for the whole run, instead of a schedule
  --lasting NAMES   after the schedule, keep each of these faults for 30 s, and check the doctor
                    (default from ${LONG_RUN_MINUTES} minutes: ${LASTING_FAULTS.join(', ')})
  --kills N         leaders killed at the end to measure unavailability (default 30)
  --cuts N          leaders partitioned after that, to measure the same (default 0)
  --network KIND    ${NETWORKS.join(', ')} (default auto)
  --disks KIND      faulty, or memory, which is faster but can only be filled; both need root (default faulty)
  --previous N      the first N members run the previous release (default 0)
  --upgrade-to FILE another release of the application, to which the members are upgraded by the
                    fault ${ROLLING_UPGRADE}; test/faults/cluster/next-release.mjs has a newer schema`;

/** Returns the options of a run, or the help or error text to print. */
export function parseOptions(args: readonly string[]): Omit<RunOptions, 'log'> | string {
  try {
    return parse(args);
  } catch (error) {
    return `Error: ${error instanceof Error ? error.message : String(error)}\n${USAGE}`;
  }
}

function parse(args: readonly string[]): Omit<RunOptions, 'log'> | string {
  const { values } = parseArgs({
    args: [...args],
    options: {
      help: { type: 'boolean', short: 'h' },
      seed: { type: 'string' },
      minutes: { type: 'string', default: '10' },
      members: { type: 'string' },
      layout: { type: 'string' },
      workload: { type: 'string', default: WORKLOAD_NAMES.join() },
      clients: { type: 'string', default: '1' },
      faults: { type: 'string' },
      throughout: { type: 'string' },
      lasting: { type: 'string' },
      kills: { type: 'string', default: '30' },
      cuts: { type: 'string', default: '0' },
      network: { type: 'string', default: 'auto' },
      disks: { type: 'string', default: 'faulty' },
      previous: { type: 'string', default: '0' },
      'upgrade-to': { type: 'string' },
    },
  });
  if (values.help === true) return USAGE;
  const network = NETWORKS.find((kind) => kind === values.network);
  if (network === undefined) throw new Error(`--network must be one of ${NETWORKS.join(', ')}`);
  if (!['faulty', 'memory'].includes(values.disks))
    throw new Error('--disks must be faulty or memory');
  const layout = layoutOf(values.layout, values.members);
  const workloads = values.workload.split(',').filter(isWorkloadName);
  if (workloads.length !== values.workload.split(',').length) {
    throw new Error(`--workload must be a list of ${WORKLOAD_NAMES.join(', ')}`);
  }
  const previous = number('--previous', values.previous, 0, layout.members - 1);
  const seed =
    values.seed === undefined
      ? Math.floor(Math.random() * MAX_SEED)
      : number('--seed', values.seed, 0, MAX_SEED);
  const durationMs = number('--minutes', values.minutes, 0, 24 * 60) * 60_000;
  const faults =
    values.faults === undefined ? undefined : faultNames('--faults', values.faults, layout);
  const isLong = durationMs >= LONG_RUN_MINUTES * 60_000 && values.throughout === undefined;
  const allowed = faults ?? faultsIn(layout).map(({ name }) => name);
  const lasting =
    values.lasting === undefined
      ? LASTING_FAULTS.filter((name) => isLong && allowed.includes(name))
      : faultNames('--lasting', values.lasting, layout);
  const requiresEveryCheck = isLong && faults === undefined && values.lasting === undefined;
  return {
    seed,
    durationMs,
    ...layout,
    spares: 2,
    previous,
    workloads,
    clients: number('--clients', values.clients, 1, 100),
    network,
    diskMiB: DISK_MIB,
    hasFaultyDisks: values.disks === 'faulty',
    leaderKills: number('--kills', values.kills, 0, 1000),
    leaderCuts: number('--cuts', values.cuts, 0, 1000),
    doctor: { lasting, requiresEveryCheck },
    ...(faults && { faults }),
    ...(values.throughout !== undefined && {
      steps: [
        {
          faults: faultNames('--throughout', values.throughout, layout),
          durationMs,
          pauseMs: 0,
          seed,
        },
      ],
    }),
    ...(values['upgrade-to'] === undefined
      ? { upgradesReconciler: true }
      : { upgradeTo: resolve(values['upgrade-to']) }),
  };
}

function layoutOf(name: string | undefined, size: string | undefined): Layout {
  if (name === undefined) {
    const members = number('--members', size ?? '3', 3, 7);
    if (members % 2 !== 1) throw new Error('--members must be odd: 3, 5 or 7');
    return { members };
  }
  if (size !== undefined) throw new Error('--layout sets the members, so leave out --members');
  const layout = Object.hasOwn(LAYOUTS, name) ? LAYOUTS[name] : undefined;
  if (!layout) throw new Error(`--layout must be one of ${Object.keys(LAYOUTS).join(', ')}`);
  return layout;
}

function faultNames(flag: string, text: string, layout: Layout): string[] {
  const names = text.split(',').filter((it) => it !== '');
  const known = new Set([...faultsIn(layout).map(({ name }) => name), ROLLING_UPGRADE]);
  const unknown = names.find((name) => !known.has(name));
  if (unknown !== undefined)
    throw new Error(`${flag}: there is no fault '${unknown}' in this layout`);
  return names;
}

function number(flag: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (text === '' || !(value >= least && value <= most)) {
    throw new Error(`${flag} must be a number from ${least} to ${most}`);
  }
  return value;
}
