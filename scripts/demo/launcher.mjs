/** Starts, stops and kills a daemon, for the scripts and the end-to-end tests. */
import { spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { tail } from '../../libs/engine/support/run.mjs';
import { overSocket } from './requests.mjs';
import { waitFor } from './wait.mjs';

/** @typedef {{code: number | null, signal: NodeJS.Signals | null}} Exit */

/** One daemon, which can be restarted. A subclass defines `spawn()`, which passes its command to {@link launch}. */
export class Launcher {
  /** @type {import('node:child_process').ChildProcess | undefined} */
  #child;

  /**
   * @param {{name: string, address: string, stateDir: string, logFile: string}} member
   * @param {import('./process-group.mjs').ProcessGroups} groups their timeout also limits the start and the exit
   */
  constructor({ name, address, stateDir, logFile }, groups) {
    this.name = name;
    this.address = address;
    this.stateDir = stateDir;
    this.logFile = logFile;
    this.groups = groups;
  }

  /** The process of the last start. */
  get child() {
    if (this.#child === undefined) throw new Error(`${this.name} was not started`);
    return this.#child;
  }

  get pid() {
    return Number(this.child.pid);
  }

  get socketPath() {
    return join(this.stateDir, 'control.socket');
  }

  /** Runs the command in its own process group, so that Ctrl-C reaches only this process. */
  launch(commandLine, variables) {
    // The data is disposable, and the temporary folder may be on a tmpfs.
    const env = { STATE_DIR_ALLOW_TMPFS: '1', ...variables };
    const [command, ...args] = commandLine;
    const log = openSync(this.logFile, 'a');
    this.#child = spawn(command, args, { detached: true, stdio: ['ignore', log, log], env });
    closeSync(log);
    this.groups.add(this.#child);
    return this.#child;
  }

  /** Starts the process and waits until it is ready. The arguments go to `spawn()`. */
  async start(...args) {
    const child = this.spawn(...args);
    await once(child, 'spawn');
    if (await this.ready(() => hasExited(child))) return;
    const cause = child.signalCode ?? `code ${child.exitCode}`;
    throw new Error(`microd of ${this.name} exited with ${cause}:\n${await this.log()}`);
  }

  /** Waits until the daemon is ready. Returns false if `isOver` holds first. */
  ready(isOver = () => false) {
    return waitFor(`${this.name} is ready`, this.groups.timeoutMs, async () => {
      if (isOver()) return false;
      const { status, error } = await this.request('GET', '/core/1.0/ready');
      if (status !== 200) throw new Error(error);
      return true;
    });
  }

  /** Sends a request over the control socket. */
  request(method, path, body) {
    return overSocket(this.socketPath, method, path, body);
  }

  /** The TLS options that trust this member's cluster, and present the certificate of `caller`, if there is one. */
  async tlsOptions(caller) {
    const ca = await this.file('cluster.crt');
    const servername = /DNS:([^,]+)/.exec(new X509Certificate(ca).subjectAltName ?? '')?.[1];
    const [cert, key] = [await caller?.file('server.crt'), await caller?.file('server.key')];
    return { ca, servername, cert, key };
  }

  /** The text of a file in the state directory. */
  file(path) {
    return readFile(join(this.stateDir, path), 'utf8');
  }

  /** The last lines that the daemon logged. */
  async log(lines = 20) {
    return tail(await readFile(this.logFile, 'utf8').catch(() => ''), lines);
  }

  isRunning() {
    return this.#child !== undefined && !hasExited(this.#child);
  }

  /** Sends a signal to the daemon, but not to its database process. */
  signal(signal) {
    process.kill(this.pid, signal);
  }

  /** Stops the daemon, and waits until its database process has exited too. */
  async stop(signal = 'SIGTERM') {
    if (this.isRunning()) this.signal(signal);
    const exit = await this.exit();
    await this.gone();
    return exit;
  }

  async kill() {
    await this.stop('SIGKILL');
  }

  /** Waits for the process to exit. @returns {Promise<Exit>} */
  async exit() {
    const { child } = this;
    const { timeoutMs } = this.groups;
    if (this.isRunning()) {
      await once(child, 'exit', { signal: AbortSignal.timeout(timeoutMs) }).catch((cause) => {
        throw new Error(`microd of ${this.name} did not exit within ${timeoutMs / 1000} s`, {
          cause,
        });
      });
    }
    return { code: child.exitCode, signal: child.signalCode };
  }

  /** Waits until the daemon and all its children have exited. */
  gone() {
    return this.groups.gone();
  }

  /** Kills the daemon and all its children, and waits until they have exited. */
  destroy() {
    return this.groups.destroy();
  }
}

const hasExited = (child) => child.exitCode !== null || child.signalCode !== null;
