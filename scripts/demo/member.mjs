/** Controls one daemon of the demo: its process, `microctl`, and requests over the control socket or TLS. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text as readText } from 'node:stream/consumers';
import { run } from '../setup/run.mjs';
import { groupIsAlive, signalGroup } from './process-group.mjs';
import { waitFor } from './wait.mjs';

const REQUEST_TIMEOUT_MS = 15_000;
const STREAM_TIMEOUT_MS = 120_000;
const EXIT_TIMEOUT_MS = 60_000;
const START_TIMEOUT_MS = 60_000;

export class Member {
  #child;
  #exit = Promise.resolve({ code: 0, signal: null });
  #groups = new Set();

  /**
   * @param {{name: string, address: string, stateDir: string, logFile: string, root: string,
   *   arguments: readonly string[], env: NodeJS.ProcessEnv, prefix?: readonly string[]}} options
   *   `prefix` is a command that replaces itself with Node, such as `nsenter`
   */
  constructor(options) {
    this.name = options.name;
    this.address = options.address;
    this.stateDir = options.stateDir;
    this.logFile = options.logFile;
    this.options = options;
  }

  get pid() {
    return this.#child?.pid;
  }

  /** Starts the daemon without waiting for it. @param {NodeJS.ProcessEnv} [env] further variables */
  spawn(env) {
    const log = openSync(this.logFile, 'a');
    const [command, ...args] = this.#commandOf('microd', this.options.arguments);
    // Use a separate process group, so that Ctrl-C reaches only the demo, which then stops the daemons.
    const child = spawn(command, args, {
      detached: true,
      stdio: ['ignore', log, log],
      env: { ...this.options.env, ...env },
    });
    closeSync(log);
    this.#child = child;
    if (child.pid !== undefined) this.#groups.add(child.pid);
    this.#exit = new Promise((resolve) => {
      child.once('error', (error) => resolve({ code: 127, signal: null, error }));
      child.once('exit', (code, signal) => resolve({ code, signal }));
    });
    return child;
  }

  /** Starts the daemon and waits until it responds. @param {NodeJS.ProcessEnv} [env] further variables */
  async start(env) {
    const child = this.spawn(env);
    const isOver = () => child.pid === undefined || child.exitCode !== null || child.signalCode;
    const isReady = await waitFor(`${this.name} is ready`, START_TIMEOUT_MS, async () => {
      if (isOver()) return false;
      await this.overSocket('GET', '/core/1.0/ready');
      return true;
    });
    if (isReady) return;
    const { code, signal } = await this.#exit;
    throw new Error(
      `microd of ${this.name} exited with ${signal ?? `code ${code}`}:\n${this.log()}`,
    );
  }

  /** Runs `microctl` on this member. Rejects with its error message if it fails. */
  control(...args) {
    return this.#microctl(args);
  }

  /** Joins a cluster. The token goes through standard input, which other users of the machine cannot read. */
  async join(token) {
    await this.#microctl(['init', this.name, this.address, '--token', '-'], token);
  }

  /** A single-use link to this member's console. */
  async loginLink(...args) {
    const output = await this.control('console', ...args);
    const link = /http\S+#code=\S+/.exec(output)?.[0];
    if (link === undefined) throw new Error(`microctl console printed no link:\n${output}`);
    return link;
  }

  async #microctl(args, input) {
    const [command, ...rest] = this.#commandOf('microctl', args);
    const { code, output } = await run(command, rest, { env: this.options.env, input });
    if (code !== 0) throw new Error(output.trim().replace(/^Error: /, ''));
    return output;
  }

  #commandOf(program, args) {
    const { prefix = [], root } = this.options;
    const file = join(root, 'dist', program, 'main.js');
    return [...prefix, process.execPath, file, '--state-dir', this.stateDir, ...args];
  }

  /** Sends a request over the control socket and returns the response's `metadata`. */
  overSocket(method, path, body, timeoutMs = REQUEST_TIMEOUT_MS) {
    const socketPath = join(this.stateDir, 'control.socket');
    const signal = AbortSignal.timeout(timeoutMs);
    return exchange(httpRequest, { socketPath, signal }, method, path, body);
  }

  /** Returns the body of a response that has no envelope. */
  async download(path) {
    return readText(await this.#get(path, REQUEST_TIMEOUT_MS));
  }

  /** Opens a stream of server-sent events. `events` collects their data, parsed as JSON, until `close()`. */
  async follow(path) {
    const response = await this.#get(path, STREAM_TIMEOUT_MS);
    const events = [];
    createInterface({ input: response })
      .on('line', (line) => {
        if (line.startsWith('data: ')) events.push(JSON.parse(line.slice('data: '.length)));
      })
      // The caller notices a broken stream when its wait for an event times out.
      .on('error', () => undefined);
    return { events, close: () => response.destroy() };
  }

  async #get(path, timeoutMs) {
    const socketPath = join(this.stateDir, 'control.socket');
    const signal = AbortSignal.timeout(timeoutMs);
    const request = httpRequest({ socketPath, path, signal, agent: false });
    // After the response has begun, its stream reports the error.
    request.on('error', () => undefined).end();
    const [response] = await once(request, 'response');
    if (response.statusCode === 200) return response;
    response.destroy();
    throw new Error(`GET ${path} returned status ${response.statusCode}`);
  }

  /** Sends a request over mutual TLS, with the certificate of the member `caller`. */
  overTls(caller, method, path, body) {
    const pem = (file) => readFileSync(join(caller.stateDir, file), 'utf8');
    const clusterCertificate = pem('cluster.crt');
    const [host, port] = splitAddress(this.address);
    const names = new X509Certificate(clusterCertificate).subjectAltName ?? '';
    const servername = /DNS:([^,]+)/.exec(names)?.[1];
    const options = {
      host,
      port,
      cert: pem('server.crt'),
      key: pem('server.key'),
      ca: clusterCertificate,
      ...(servername ? { servername } : {}),
      minVersion: 'TLSv1.3',
      agent: false,
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    };
    return exchange(httpsRequest, options, method, path, body);
  }

  /** Kills the daemon with SIGKILL, and waits until all its processes have exited. */
  async killHard() {
    this.#child?.kill('SIGKILL');
    await this.#exit;
    await this.waitUntilGone();
  }

  /** Waits for the daemon to exit, and returns its exit code and signal. */
  async exited() {
    const timeout = AbortSignal.timeout(EXIT_TIMEOUT_MS);
    return Promise.race([
      this.#exit,
      new Promise((_, reject) => {
        timeout.addEventListener('abort', () => {
          reject(
            new Error(`microd of ${this.name} did not exit within ${EXIT_TIMEOUT_MS / 1000} s`),
          );
        });
      }),
    ]);
  }

  /** Waits until no process that this member started is left. */
  async waitUntilGone() {
    await waitFor(`all processes of ${this.name} have exited`, EXIT_TIMEOUT_MS, async () =>
      [...this.#groups].some(groupIsAlive) ? undefined : true,
    );
  }

  /** Kills all processes of this member, for cleanup. */
  destroy() {
    for (const group of this.#groups) signalGroup(group, 'SIGKILL');
  }

  /** Lets the daemon keep running after the demo exits. */
  leaveRunning() {
    this.#child?.unref();
  }

  /** The last lines of the daemon's log. */
  log(lines = 20) {
    if (!existsSync(this.logFile)) return '';
    return readFileSync(this.logFile, 'utf8').trimEnd().split('\n').slice(-lines).join('\n');
  }
}

function splitAddress(address) {
  const at = address.lastIndexOf(':');
  return [address.slice(0, at), Number(address.slice(at + 1))];
}

/**
 * Sends one request and unwraps the response envelope. Rejects with the message of an error envelope.
 *
 * @param body a string is sent as plain text, and any other value as JSON
 */
function exchange(request, target, method, path, body) {
  return new Promise((resolve, reject) => {
    const [type, payload] =
      typeof body === 'string' ? ['text/plain', body] : ['application/json', JSON.stringify(body)];
    const headers =
      payload === undefined
        ? {}
        : { 'content-type': type, 'content-length': Buffer.byteLength(payload) };
    const outgoing = request({ ...target, method, path, headers }, (incoming) => {
      let text = '';
      incoming.setEncoding('utf8');
      incoming.on('data', (chunk) => {
        text += chunk;
      });
      incoming.once('error', reject);
      incoming.once('end', () => {
        try {
          const envelope = JSON.parse(text);
          if (envelope.type === 'error') reject(new Error(envelope.error));
          else resolve(envelope.metadata);
        } catch {
          reject(new Error(`${method} ${path} returned status ${incoming.statusCode}`));
        }
      });
    });
    outgoing.once('error', reject);
    outgoing.end(payload);
  });
}
