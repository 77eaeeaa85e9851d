/** Starts the shop on the framework and on PostgreSQL, with one process on each of three machines. */
import { cp, mkdtemp, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Member } from '../demo/member.mjs';
import { freeAddresses } from '../demo/ports.mjs';
import { root } from '../setup.mjs';
import { formCluster } from './daemon-cluster.mjs';
import { startPostgres } from './postgres.mjs';
import { startChild } from './remote-calls.mjs';

const PROCESS = new URL('shop-process.mjs', import.meta.url);
/** Passes on options such as `--cpu-prof`. */
const { execArgv } = process;

/**
 * @typedef {object} Shop
 * @property {string} name
 * @property {{host: string, port: number, isPlain: true}[]} listeners one for each machine
 * @property {number[]} pids these processes and their children do all the work
 * @property {(name: string) => Promise<any>} call calls a function of shop-process.mjs on the first machine
 * @property {() => Promise<void>} close
 */

/**
 * The first machine has the leader.
 *
 * @param {string} directory an existing directory
 * @param {readonly import('./networks.mjs').Machine[]} machines
 * @param {{heartbeatIntervalMs?: number, maxWriteWaitMs?: number, env?: NodeJS.ProcessEnv, hasProbes?: boolean,
 *   program?: URL}} [options] for the members. With `hasProbes`, they listen on the metrics addresses in `probes`.
 *   With `maxWriteWaitMs`, each also holds a lock, and `disruptions()` counts the lost ones and the leader changes.
 * @returns {Promise<Shop & {members: Member[], probes: string[], setConsistency: (level?: string) => Promise<unknown>,
 *   localReads: () => Promise<{answered: number, fallbacks: number}>,
 *   disruptions: () => Promise<{lostLeases: number, leaderChanges: number}>}>}
 */
export async function startClusterShop(
  directory,
  machines,
  { env: settings, hasProbes, program = PROCESS, ...options } = {},
) {
  const folder = await mkdtemp(join(directory, 'shop-'));
  const ports = await freePorts(3 * machines.length);
  const listeners = listenersOf(machines, ports.splice(0, machines.length));
  const probes = machines.map(({ publicHost }) => `${publicHost}:${ports.pop()}`);
  const members = machines.map(({ host }, at) => {
    const name = `s${at + 1}`;
    const address = `${host}:${ports[at]}`;
    return new Member({ name, address, root, stateDir: join(folder, name), env: process.env });
  });
  const env = { MICROCLUSTER_ENGINE: 'dqlite', ...settings };
  const children = machines.map(({ prefix }, at) =>
    startChild(
      program,
      {
        ...listeners[at],
        stateDir: members[at].stateDir,
        options: hasProbes ? { ...options, metrics: { address: probes[at] } } : options,
      },
      { execArgv, prefix, env },
    ),
  );
  const close = () => closeAll(children);
  try {
    await Promise.all(children.map(({ started }) => started));
    await formCluster(members);
    const pids = children.map(({ pid }) => pid);
    const setConsistency = (level) =>
      Promise.all(children.map(({ call }) => call('setConsistency', level)));
    const localReads = () => countLocalReads(children);
    return {
      name: 'cluster',
      members,
      listeners,
      probes,
      pids,
      call: children[0].call,
      setConsistency,
      localReads,
      disruptions: () => countDisruptions(children),
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/**
 * Runs a copy of this shop on the packages of another release.
 *
 * @param {string} directory an existing directory
 * @param {readonly import('./networks.mjs').Machine[]} machines
 * @param {string} release the folder of a built checkout
 * @returns {Promise<Shop>}
 */
export async function startReleaseShop(directory, machines, release) {
  const folder = await mkdtemp(join(directory, 'release-'));
  await cp(join(root, 'scripts'), join(folder, 'scripts'), { recursive: true });
  await symlink(resolve(release, 'node_modules'), join(folder, 'node_modules'));
  const program = pathToFileURL(join(folder, 'scripts/bench/shop-process.mjs'));
  return { ...(await startClusterShop(directory, machines, { program })), name: 'release' };
}

/**
 * The first machine has the primary, which all three processes use.
 *
 * @param {string} directory the folder from `openScratch()`
 * @param {readonly import('./networks.mjs').Machine[]} machines
 * @param {string} programs the folder with PostgreSQL's programs
 * @returns {Promise<Shop & {version: string}>}
 */
export async function startPostgresShop(directory, machines, programs) {
  const postgres = await startPostgres(directory, programs, machines);
  const children = [];
  const close = () => closeAll(children).finally(postgres.close);
  try {
    const listeners = listenersOf(machines, await freePorts(machines.length));
    // One at a time, because the first creates the tables.
    for (const [at, { prefix }] of machines.entries()) {
      const env = { DATABASE_URL: postgres.url, LOCAL_DATABASE_URL: postgres.urls[at] };
      children.push(startChild(PROCESS, listeners[at], { execArgv, prefix, env }));
      await children[at].started;
    }
    const pids = [...children.map(({ pid }) => pid), ...postgres.pids];
    const { version } = postgres;
    return { name: 'PostgreSQL', version, listeners, pids, call: children[0].call, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function countLocalReads(members) {
  const stats = await Promise.all(members.map(({ call }) => call('stats')));
  const sum = (name) => stats.reduce((total, counts) => total + counts[name], 0);
  return { answered: sum('localReads'), fallbacks: sum('localReadFallbacks') };
}

async function countDisruptions(members) {
  const all = await Promise.all(members.map(({ call }) => call('disruptions')));
  return {
    lostLeases: all.reduce((total, { lostLeases }) => total + lostLeases, 0),
    leaderChanges: Math.max(...all.map(({ leaderChanges }) => leaderChanges)),
  };
}

async function freePorts(count) {
  return (await freeAddresses(count)).map((address) => Number(address.split(':')[1]));
}

function listenersOf(machines, ports) {
  return machines.map(({ publicHost }, at) => ({
    host: publicHost,
    port: ports[at],
    isPlain: true,
  }));
}

async function closeAll(children) {
  // These calls reject, because a process exits without a response.
  await Promise.allSettled(children.map((child) => child.call('exit')));
  await Promise.all(children.map((child) => child.close()));
}
