/**
 * Three machines and their clients, each in a network namespace. Every packet from one machine to another passes through
 * delay-line.mjs. Packets within a machine, and between a machine and the clients, have no added delay.
 */
import { createNamespace, findObstacle } from '../namespaces.mjs';
import { startChild } from './remote-calls.mjs';

const DELAY_LINE = new URL('delay-line.mjs', import.meta.url);
const PROBE = new URL('round-trip-probe.mjs', import.meta.url);
const MACHINES = 3;
/** As large as that of loopback. A real network card splits large segments without CPU time, but a TUN device cannot. */
const MTU = 65_535;
const IDLE_PROBES = 200;
const LOADED_PROBE_INTERVAL_MS = 100;
/** For the main thread only. Without it, the delay and its measurement would include the wait for a busy CPU. */
const REAL_TIME = ['chrt', '--reset-on-fork', '--fifo', '1'];

/** @returns {string | undefined} the error that prevents this process from creating the network */
export function findDelayObstacle() {
  return findObstacle(...REAL_TIME, 'ip', 'tuntap', 'add', 'mode', 'tun');
}

/**
 * @param {number} roundTripMs the delay that is added, half in each direction
 * @returns {Promise<import('./networks.mjs').Network>}
 */
export async function openDelayedNetwork(roundTripMs) {
  const namespaces = [];
  const children = [];
  const close = async () => {
    await Promise.all([...children, ...namespaces].map((it) => it.close()));
  };
  const startIn = async ({ prefix }, program, settings = {}) => {
    const child = startChild(program, settings, { prefix: [...prefix, ...REAL_TIME] });
    children.push(child);
    await child.started;
    return child;
  };
  try {
    while (namespaces.length < 1 + MACHINES) namespaces.push(await createNamespace());
    const [clients, ...ofMachines] = namespaces;
    // RFC 2544 reserves these addresses for benchmarks.
    const machines = ofMachines.map(({ prefix }, at) => ({
      prefix,
      host: `198.18.0.${at + 1}`,
      publicHost: `198.19.${at}.1`,
    }));
    const devices = machines.map(({ host }, at) => ({ name: `peers${at}`, host }));
    await startIn(clients, DELAY_LINE, { devices, delayMs: roundTripMs / 2 });
    for (const [at, { host, publicHost }] of machines.entries()) {
      const { pid } = ofMachines[at];
      const { name } = devices[at];
      await clients.ip(
        `link set ${name} netns ${pid}`,
        `link add name machine${at} up type veth peer name clients netns ${pid}`,
        `address add 198.19.${at}.2/24 dev machine${at}`,
      );
      await ofMachines[at].ip(
        `address add ${host}/24 dev ${name}`,
        `address add ${publicHost}/24 dev clients`,
        `link set ${name} mtu ${MTU} up`,
        'link set clients up',
      );
    }
    const probe = await startIn(ofMachines[0], PROBE);
    await startIn(ofMachines[1], PROBE);
    const whileProbing = (work) =>
      Promise.race([probeDuring(work, probe, machines[1].host), failureOf(children)]);
    return { machines, clientPrefix: clients.prefix, whileProbing, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Otherwise, requests on a broken network would wait until they time out. */
async function failureOf(children) {
  await Promise.race(children.map(({ exited }) => exited));
  throw new Error('The delayed network failed, because one of its processes exited');
}

async function probeDuring(work, from, to) {
  const idle = await from.call('probe', to, IDLE_PROBES);
  await from.call('startProbing', to, LOADED_PROBE_INTERVAL_MS);
  const result = await work();
  return { result, roundTrips: { idle, loaded: await from.call('stopProbing') } };
}
