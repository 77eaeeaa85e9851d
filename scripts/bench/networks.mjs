/** The networks on which a case can place three machines and its clients. */
import { findDelayObstacle, openDelayedNetwork } from './delayed-network.mjs';

/**
 * @typedef {object} Machine
 * @property {readonly string[]} prefix runs the command that follows it on this machine
 * @property {string} host the address for the other machines
 * @property {string} publicHost the address for the clients
 *
 * @typedef {object} Network
 * @property {readonly Machine[]} machines
 * @property {readonly string[]} clientPrefix runs the command that follows it where the clients are
 * @property {<T>(work: () => Promise<T>) => Promise<{result: T, roundTrips?: {idle: object, loaded: object}}>}
 *   whileProbing measures the round trip between two machines before and during `work`
 * @property {() => Promise<void>} close
 */

/** @type {Network} */
export const LOOPBACK = {
  machines: Array.from({ length: 3 }, () => ({
    prefix: [],
    host: '127.0.0.1',
    publicHost: '127.0.0.1',
  })),
  clientPrefix: [],
  whileProbing: async (work) => ({ result: await work() }),
  async close() {},
};

export const NETWORK_NAMES = ['loopback', '1ms'];

/**
 * @param {string} name one of {@link NETWORK_NAMES}
 * @param {(text: string) => void} log
 * @returns {Promise<Network | undefined>} undefined if this process cannot create the network
 */
export async function openNetwork(name, log) {
  if (name === 'loopback') return LOOPBACK;
  const obstacle = findDelayObstacle();
  if (obstacle === undefined) return openDelayedNetwork(1);
  log(`Skipping the network ${name}, which needs root, iproute2 and /dev/net/tun: ${obstacle}`);
  return undefined;
}
