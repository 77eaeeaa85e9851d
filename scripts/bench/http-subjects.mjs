/** Starts the servers under test: a single-member daemon, and the Fastify and Nest baselines. */
import { fork } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freeAddresses } from '../demo/ports.mjs';

const START_TIMEOUT_MS = 60_000;
const EXIT_TIMEOUT_MS = 15_000;

const PLAIN = fileURLToPath(new URL('http-plain.mjs', import.meta.url));
const DAEMON = fileURLToPath(new URL('http-daemon.mjs', import.meta.url));

/**
 * @typedef {object} Subject
 * @property {string} name
 * @property {string | undefined} comparedWith
 * @property {string} path the request path
 * @property {string} [token] a bearer token
 * @property {() => unknown} [body] generates each request body; makes the request a POST
 * @property {{host: string, port: number, isPlain?: boolean} | {socketPath: string}} at `isPlain` disables TLS
 * @property {readonly number[]} pids the server processes
 */

/**
 * @param {string} directory an existing directory
 * @returns {Promise<{subjects: Subject[], close: () => Promise<void>}>}
 */
export async function startHttpSubjects(directory) {
  const processes = [];
  const close = async () => {
    await Promise.all(processes.map((child) => child.end()));
  };
  const start = async (program, settings) => {
    const child = startProcess(program, settings);
    processes.push(child);
    await child.started;
    return child.pid;
  };
  try {
    const stateDir = join(directory, 'state');
    await mkdir(stateDir);
    const [core, additional, web, fastify, nest] = await freeAddresses(5);
    const daemon = await start(DAEMON, { stateDir, core, additional, web });
    const socketOf = (name) => join(directory, `${name}.sock`);
    const plain = (kind, address) =>
      start(PLAIN, { kind, stateDir, address, socketPath: socketOf(kind) });
    const ofFastify = await plain('fastify', fastify);
    const ofNest = await plain('nest', nest);

    const subjects = [];
    const add = (name, base, pid, at, path = '/item') => {
      subjects.push({ name, comparedWith: base, path, at, pids: [pid] });
    };
    const tls = 'Nest, TLS';
    add('Fastify, TLS', tls, ofFastify, tcp(fastify));
    add(tls, undefined, ofNest, tcp(nest));
    add('public server', tls, daemon, tcp(web));
    add('additional server', tls, daemon, tcp(additional), '/1.0/raw');
    add('additional server, envelope', tls, daemon, tcp(additional), '/1.0/item');
    add('Core API', tls, daemon, tcp(core), '/1.0/raw');
    add('Core API, envelope', tls, daemon, tcp(core), '/1.0/item');
    const unix = 'Nest, socket';
    const control = { socketPath: join(stateDir, 'control.socket') };
    add('Fastify, socket', unix, ofFastify, { socketPath: socketOf('fastify') });
    add(unix, undefined, ofNest, { socketPath: socketOf('nest') });
    add('control socket', unix, daemon, control, '/1.0/raw');
    add('control socket, envelope', unix, daemon, control, '/1.0/item');
    return { subjects, close };
  } catch (error) {
    await close();
    throw error;
  }
}

export function tcp(address) {
  const [host, port] = address.split(':');
  return { host, port: Number(port) };
}

/** Runs a server until `end()`. `started` resolves with its first message. */
export function startProcess(program, settings) {
  const child = fork(program, [JSON.stringify(settings)], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    env: { ...process.env, NO_COLOR: '1', NODE_ENV: 'production', STATE_DIR_ALLOW_TMPFS: '1' },
  });
  const exited = new Promise((resolve) => {
    child.once('exit', resolve);
  });
  const started = new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new Error(`${program} did not start within ${START_TIMEOUT_MS / 1000} s`));
    }, START_TIMEOUT_MS);
    child.once('message', resolve);
    void exited.then((code) => reject(new Error(`${program} exited with ${code}`)));
    void exited.then(() => clearTimeout(timer));
    child.once('message', () => clearTimeout(timer));
  });
  const end = async () => {
    child.kill('SIGTERM');
    const timer = setTimeout(() => child.kill('SIGKILL'), EXIT_TIMEOUT_MS);
    await exited;
    clearTimeout(timer);
  };
  return { pid: child.pid, started, end };
}
