/** Runs three members of etcd on loopback, and calls them through their JSON gateway. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { hasProgram } from '../../libs/engine/support/run.mjs';
import { findProgram, installTools } from '../ci-tools/cache.mjs';
import { freeAddresses } from '../demo/ports.mjs';
import { waitFor } from '../demo/wait.mjs';
import { root } from '../setup.mjs';
import { letters } from './load.mjs';

const START_TIMEOUT_MS = 60_000;
const QUERY_TIMEOUT_MS = 2_000;
const KEY_BYTES = 32;

/**
 * Finds etcd on the `PATH`, or else installs it into the cache.
 *
 * @param {(text: string) => void} log
 * @returns {Promise<string | undefined>} the program, or undefined if the installation fails
 */
export async function obtainEtcd(log) {
  if (await hasProgram('etcd')) return 'etcd';
  for (const failure of await installTools(root, ['etcd'], log)) log(failure);
  return findProgram(root, 'etcd');
}

/**
 * @param {string} directory an existing directory
 * @param {string} program see {@link obtainEtcd}
 * @param {() => string} value generates the value of each new key
 * @returns {Promise<{subject: import('./http-subjects.mjs').Subject, follower: string, close: () => Promise<void>}>}
 *   `subject` is the leader, and `follower` the address of another member
 */
export async function startEtcd(directory, program, value) {
  const addresses = await freeAddresses(6);
  const members = [0, 1, 2].map((at) => ({
    name: `e${at + 1}`,
    client: addresses[2 * at],
    peer: `http://${addresses[2 * at + 1]}`,
  }));
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join(',');
  const processes = members.map(({ name, client, peer }) => {
    const settings = {
      name,
      'data-dir': join(directory, name),
      'log-level': 'error',
      'listen-client-urls': `http://${client}`,
      'advertise-client-urls': `http://${client}`,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': cluster,
    };
    const flags = Object.entries(settings).map(([flag, set]) => `--${flag}=${set}`);
    return spawn(program, flags, { stdio: 'ignore' });
  });
  const close = async () => {
    await Promise.all(processes.map(end));
  };
  try {
    const leader = await waitFor('etcd has a leader', START_TIMEOUT_MS, () => leaderOf(members));
    const [host, port] = leader.client.split(':');
    const subject = {
      path: '/v3/kv/put',
      body: () => ({ key: encoded(letters(KEY_BYTES)), value: encoded(value()) }),
      at: { host, port: Number(port), isPlain: true },
      pids: processes.map(({ pid }) => pid),
    };
    return { subject, follower: members.find((it) => it !== leader).client, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Returns undefined while there is no leader or a member does not respond yet. */
async function leaderOf(members) {
  for (const member of members) {
    try {
      const response = await fetch(`http://${member.client}/v3/maintenance/status`, {
        method: 'POST',
        body: '{}',
        signal: AbortSignal.timeout(QUERY_TIMEOUT_MS),
      });
      const { header, leader } = await response.json();
      if (leader !== undefined && header.member_id === leader) return member;
    } catch {
      return undefined;
    }
  }
  return undefined;
}

function encoded(text) {
  return Buffer.from(text).toString('base64');
}

async function end(child) {
  if (child.exitCode !== null || child.signalCode !== null || child.pid === undefined) return;
  const exited = once(child, 'exit');
  child.kill('SIGKILL');
  await exited;
}
