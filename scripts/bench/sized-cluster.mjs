/** Any number of daemons of the example application on a private loopback, and the faults that they recover from. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Member } from '../demo/member.mjs';
import { processesOf } from '../demo/process-group.mjs';
import { waitFor } from '../demo/wait.mjs';
import { root } from '../setup.mjs';
import { startCounting } from './cpu-time.mjs';
import { openPrivateLoopback } from './private-loopback.mjs';
import { summarize } from './statistics.mjs';

/** Every port is free in a new namespace. */
const FIRST_PORT = 9001;
const TIMEOUT_MS = 300_000;
const CLIENTS_PER_MEMBER = 4;
/** A client's pause after a failed write is this fraction of its time so far, so that it uses little CPU time. */
const RETRY_FRACTION = 1 / 50;
const MIN_RETRY_MS = 10;

/**
 * @typedef {object} Recovery
 * @property {number} seconds until every member had accepted a write
 * @property {number} connections the TCP connections that the members attempted in that time
 */

export class SizedCluster {
  /**
   * Creates the daemons without starting them.
   *
   * @param {string} directory an existing directory
   * @param {{arguments?: readonly string[], env?: NodeJS.ProcessEnv, root?: string}} [daemon]
   */
  static async open(directory, size, daemon = {}) {
    const network = await openPrivateLoopback();
    const members = Array.from({ length: size }, (_, at) => {
      const name = `m${at + 1}`;
      return new Member({
        name,
        address: `127.0.0.1:${FIRST_PORT + at}`,
        stateDir: join(directory, name),
        logFile: join(directory, `${name}.log`),
        prefix: network.prefix,
        root,
        arguments: [],
        ...daemon,
        env: { ...process.env, MICROCLUSTER_ENGINE: 'dqlite', NO_COLOR: '1', ...daemon.env },
      });
    });
    return new SizedCluster(network, members);
  }

  /** @param {readonly Member[]} members */
  constructor(network, members) {
    this.network = network;
    this.members = members;
  }

  /**
   * Starts the members and joins them one after another.
   *
   * @returns {Promise<Recovery & {cpuMs: number}>} for the last join. `cpuMs` is the median CPU time of the earlier
   * members other than the leader, and includes what they use when idle.
   */
  async form() {
    const [first, ...joiners] = this.members;
    await first.start();
    await initialize(first, { bootstrap: true });
    let lastJoin;
    for (const [at, joiner] of joiners.entries()) {
      await joiner.start();
      const token = await first.overSocket('POST', '/core/control/tokens', { name: joiner.name });
      const measured = joiner === joiners.at(-1) ? joiners.slice(0, at) : [];
      const counters = measured.map(({ pid }) => startCounting(processesOf(pid)));
      const figures = await this.#measure(() => initialize(joiner, { join_token: token }));
      lastJoin = {
        ...figures,
        cpuMs: summarize(
          counters.map((count) => count() / 1000),
          NaN,
          0,
        ).p50,
      };
    }
    await this.settle();
    return lastJoin;
  }

  /** Waits until every member has accepted a write, and the voters and stand-bys are complete. */
  async settle() {
    await this.#writeOnAll(this.members, 1);
    const replicas = Math.min(this.members.length, 6);
    await waitFor('all roles are assigned', TIMEOUT_MS, async () => {
      const rows = await this.members[0].overSocket('GET', '/core/1.0/cluster');
      const count = (role) => rows.filter((row) => row.role === role).length;
      return (count('voter') === 3 && count('stand-by') === replicas - 3) || undefined;
    });
  }

  async leader() {
    return waitFor('the cluster has a leader', TIMEOUT_MS, async () => {
      const { leader } = await this.members[0].overSocket('GET', '/core/1.0/overview');
      return this.members.find(({ name }) => name === leader);
    });
  }

  /** @returns {Promise<{bytesPerSecond: number, connections: number, cores: number}>} of all members together */
  async idle(durationMs) {
    const { bytes } = this.network;
    const cpuMicros = startCounting(this.members.flatMap(({ pid }) => processesOf(pid)));
    const { seconds, connections } = await this.#measure(() => sleep(durationMs));
    const bytesPerSecond = (this.network.bytes - bytes) / seconds;
    return { bytesPerSecond, connections, cores: cpuMicros() / 1e6 / seconds };
  }

  /** Kills the leader, and starts it again after the measurement. @returns {Promise<Recovery>} */
  async killLeader() {
    const leader = await this.leader();
    const others = this.members.filter((member) => member !== leader);
    const recovery = await this.#measure(() => {
      leader.groups.kill();
      return this.#writeOnAll(others, 1);
    });
    await leader.gone();
    leader.spawn();
    await this.settle();
    return recovery;
  }

  /**
   * Cuts every member off from all others while clients send writes to each, and measures from the end of the partition.
   *
   * @returns {Promise<Recovery>}
   */
  async partition(durationMs) {
    await this.network.partition();
    const writing = this.#writeOnAll(this.members, CLIENTS_PER_MEMBER);
    await Promise.race([writing, sleep(durationMs)]);
    await this.network.heal();
    const recovery = await this.#measure(() => writing);
    await this.settle();
    return recovery;
  }

  /** Kills all members, and starts them at the same time. @returns {Promise<Recovery>} */
  async restartAll() {
    await this.#killAll();
    const recovery = await this.#measure(() => {
      for (const member of this.members) member.spawn();
      return this.#writeOnAll(this.members, 1);
    });
    await this.settle();
    return recovery;
  }

  async close() {
    await this.#killAll();
    await this.network.close();
  }

  async #killAll() {
    await Promise.all(this.members.map((member) => member.destroy()));
  }

  async #measure(work) {
    const { connections } = this.network;
    const startedAt = performance.now();
    await work();
    const seconds = (performance.now() - startedAt) / 1000;
    return { seconds, connections: this.network.connections - connections };
  }

  /** Each member gets `clients` clients, which repeat their writes until the member has accepted one. */
  async #writeOnAll(members, clients) {
    const startedAt = performance.now();
    const writeOn = (member) => {
      let isAccepted = false;
      const write = async () => {
        while (!isAccepted) {
          try {
            await member.overSocket('POST', '/1.0/items', { name: member.name }, TIMEOUT_MS);
            isAccepted = true;
          } catch (cause) {
            const elapsedMs = performance.now() - startedAt;
            if (elapsedMs > TIMEOUT_MS) {
              throw new Error(`${member.name} accepted no write:\n${await member.log()}`, {
                cause,
              });
            }
            await sleep(Math.max(MIN_RETRY_MS, elapsedMs * RETRY_FRACTION));
          }
        }
      };
      return Promise.race(Array.from({ length: clients }, write));
    };
    await Promise.all(members.map(writeOn));
  }
}

function initialize(member, how) {
  const { name, address } = member;
  const body = { bootstrap: false, join_token: '', name, address, config: {}, ...how };
  return member.overSocket('POST', '/core/control', body, TIMEOUT_MS);
}
