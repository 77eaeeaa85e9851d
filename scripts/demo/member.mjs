/** Controls one daemon of the demo: its process, `microctl`, and requests over the control socket or TLS. */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text as readText } from 'node:stream/consumers';
import { run } from '../../libs/engine/support/run.mjs';
import { Launcher } from './launcher.mjs';
import { ProcessGroups } from './process-group.mjs';
import { open, overTls, send } from './requests.mjs';

const REQUEST_TIMEOUT_MS = 15_000;
const STREAM_TIMEOUT_MS = 120_000;
const PROCESS_TIMEOUT_MS = 60_000;

export class Member extends Launcher {
  /**
   * @param {{name: string, address: string, stateDir: string, logFile: string, root: string,
   *   arguments: readonly string[], env: NodeJS.ProcessEnv, prefix?: readonly string[]}} options
   *   `prefix` is a command that replaces itself with Node, such as `nsenter`
   */
  constructor(options) {
    super(options, new ProcessGroups(options.name, PROCESS_TIMEOUT_MS));
    this.options = options;
  }

  /** Starts the daemon without waiting for it. @param {NodeJS.ProcessEnv} [env] further variables */
  spawn(env) {
    const command = this.#commandOf('microd', this.options.arguments);
    return this.launch(command, { ...this.options.env, ...env });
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
  async overSocket(method, path, body, timeoutMs = REQUEST_TIMEOUT_MS) {
    const { socketPath } = this;
    return metadataOf(await send({ socketPath }, method, path, body, timeoutMs), method, path);
  }

  /** Like {@link overSocket}, over mutual TLS with the certificate of the member `caller`. */
  async overTls(caller, method, path, body) {
    const tls = await caller.tlsOptions(caller);
    const response = await overTls(this.address, tls, method, path, body, REQUEST_TIMEOUT_MS);
    return metadataOf(response, method, path);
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
    const target = { socketPath: this.socketPath, agent: false };
    const response = await open(target, 'GET', path, undefined, timeoutMs);
    if (response.statusCode === 200) return response;
    response.destroy();
    throw new Error(`GET ${path} returned status ${response.statusCode}`);
  }
}

/** Unwraps a response envelope. Throws the message of an error envelope. */
function metadataOf({ status, json, metadata, error }, method, path) {
  if (json === undefined) throw new Error(`${method} ${path} returned status ${status}`);
  if (json.type === 'error') throw new Error(error);
  return metadata;
}
