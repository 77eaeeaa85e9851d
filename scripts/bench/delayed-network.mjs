/**
 * Three machines and their clients, each in a network namespace. Every packet from one machine to another passes through
 * delay-line.mjs. Packets within a machine, and between a machine and the clients, have no added delay.
 *
 * The namespaces have no names and no link to this machine's network. The kernel removes each with its last process.
 */
import { run, runOrThrow, tail } from '../../libs/engine/support/run.mjs';
import { startChild } from './remote-calls.mjs';

const DELAY_LINE = new URL('delay-line.mjs', import.meta.url);
const NAMESPACE_PROCESS = new URL('namespace-process.mjs', import.meta.url);
const MACHINES = 3;
/** As large as that of loopback. A real network card splits large segments without CPU time, but a TUN device cannot. */
const MTU = 65_535;
const CHECK_TIMEOUT_MS = 10_000;
const IDLE_PROBES = 200;
const LOADED_PROBE_INTERVAL_MS = 100;
const IN_NEW_NAMESPACE = ['unshare', '--net'];
/** For the main thread only. Without it, the delay and its measurement would include the wait for a busy CPU. */
const REAL_TIME = ['chrt', '--reset-on-fork', '--fifo', '1'];

/** @returns {Promise<string | undefined>} the error that prevents this process from creating the network */
export async function findObstacle() {
  const createDevice = ['ip', 'tuntap', 'add', 'mode', 'tun'];
  const [command, ...args] = [...IN_NEW_NAMESPACE, ...REAL_TIME, ...createDevice];
  const { code, output } = await run(command, args, { timeoutMs: CHECK_TIMEOUT_MS });
  return code === 0 ? undefined : tail(output, 1);
}

/**
 * @param {number} roundTripMs the delay that is added, half in each direction
 * @returns {Promise<import('./networks.mjs').Network>}
 */
export async function openDelayedNetwork(roundTripMs) {
  const namespaces = Array.from({ length: 1 + MACHINES }, () =>
    startChild(NAMESPACE_PROCESS, {}, { prefix: [...IN_NEW_NAMESPACE, ...REAL_TIME] }),
  );
  const children = [...namespaces];
  const close = async () => {
    await Promise.all(children.map((child) => child.close()));
  };
  try {
    // A process is in its own namespace only once it has started.
    await Promise.all(namespaces.map(({ started }) => started));
    const [clients, ...ofMachines] = namespaces;
    // RFC 2544 reserves these addresses for benchmarks.
    const machines = ofMachines.map((namespace, at) => ({
      prefix: prefixOf(namespace),
      host: `198.18.0.${at + 1}`,
      publicHost: `198.19.${at}.1`,
    }));
    await configure(clients, ['link set lo up']);
    const devices = machines.map(({ host }, at) => ({ name: `peers${at}`, host }));
    const settings = { devices, delayMs: roundTripMs / 2 };
    const prefix = [...prefixOf(clients), ...REAL_TIME];
    const delayLine = startChild(DELAY_LINE, settings, { prefix });
    children.push(delayLine);
    await delayLine.started;
    for (const [at, { host, publicHost }] of machines.entries()) {
      const { pid } = ofMachines[at];
      const { name } = devices[at];
      await configure(clients, [
        `link set ${name} netns ${pid}`,
        `link add name machine${at} up type veth peer name clients netns ${pid}`,
        `address add 198.19.${at}.2/24 dev machine${at}`,
      ]);
      await configure(ofMachines[at], [
        `address add ${host}/24 dev ${name}`,
        `address add ${publicHost}/24 dev clients`,
        `link set ${name} mtu ${MTU} up`,
        'link set clients up',
        'link set lo up',
      ]);
    }
    const whileProbing = (work) =>
      Promise.race([probeDuring(work, ofMachines[0], machines[1].host), failureOf(children)]);
    return { machines, clientPrefix: prefixOf(clients), whileProbing, close };
  } catch (error) {
    await close();
    throw error;
  }
}

function prefixOf({ pid }) {
  return ['nsenter', `--net=/proc/${pid}/ns/net`];
}

async function configure(namespace, ipCommands) {
  const [command, ...args] = prefixOf(namespace);
  for (const line of ipCommands) await runOrThrow(command, [...args, 'ip', ...line.split(' ')]);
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
