/** Starts the two queues under test, each in three processes. */
import { DqliteClient } from '@microcluster/dqlite';
import { tunnelAs } from '../demo/leader.mjs';
import { startChildCluster } from './child-cluster.mjs';
import { startPostgres } from './postgres.mjs';
import { startChild } from './remote-calls.mjs';

const MEMBER = new URL('queue-member.mjs', import.meta.url);
const PG_BOSS = new URL('queue-pg-boss.mjs', import.meta.url);
export const PROCESSES = 3;

/**
 * @typedef {object} Queue
 * @property {string} name
 * @property {number} concurrency jobs in flight in each process
 * @property {number} [onlyOn] the index of the only process that has the handler
 * @property {boolean} [notify] pg-boss only: whether adding a job sends a NOTIFY
 *
 * @typedef {object} QueueSubject
 * @property {ReturnType<typeof startChild>[]} children see queue-load.mjs for their functions
 * @property {number[]} pids these processes and their children do all the work
 * @property {() => Promise<void>} close
 */

/**
 * @param {string} directory an existing directory
 * @param {readonly Queue[]} queues
 * @param {object} [options] for `ClusterQueueModule`
 * @returns {Promise<QueueSubject & {database: DqliteClient}>} `database` has a single connection
 */
export async function startClusterQueue(directory, queues, options) {
  const settingsOf = (at) => ({ options, handlers: handlersOf(queues, at) });
  const { members, children, ...cluster } = await startChildCluster(directory, MEMBER, settingsOf);
  let database;
  const close = async () => {
    await database?.close();
    await cluster.close();
  };
  try {
    database = new DqliteClient({
      dial: await tunnelAs(members[0]),
      servers: () => members.map(({ address }) => ({ address, role: 'voter' })),
      database: 'db.bin',
      poolSize: 1,
    });
    return { children, pids: children.map(({ pid }) => pid), database, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {readonly Queue[]} queues
 * @param {{programs: string, folder: string}} installed PostgreSQL's programs, and pg-boss
 * @returns {Promise<QueueSubject & {postgresVersion: string}>}
 */
export async function startPgBoss(directory, queues, { programs, folder }) {
  const postgres = await startPostgres(directory, programs);
  const env = { DATABASE_URL: postgres.url };
  const children = [];
  const close = async () => {
    await Promise.all(children.map((child) => child.close())).finally(postgres.close);
  };
  try {
    // One at a time, because the first creates the tables.
    for (let at = 0; at < PROCESSES; at += 1) {
      const settings = { folder, queues, handlers: handlersOf(queues, at) };
      children.push(startChild(PG_BOSS, settings, { env }));
      await children[at].started;
    }
    const pids = [...children.map(({ pid }) => pid), ...postgres.pids];
    return { children, pids, postgresVersion: postgres.version, close };
  } catch (error) {
    await close();
    throw error;
  }
}

function handlersOf(queues, at) {
  return queues.filter(({ onlyOn = at }) => onlyOn === at);
}
