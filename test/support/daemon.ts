/** A real `microd` for end-to-end tests: its process, its command line, and requests to it. */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { Launcher } from '../../scripts/demo/launcher.mjs';
import { type ParsedResponse, overSocket, overTls } from '../../scripts/demo/requests.mjs';
import { ProcessGroups } from './process-group.js';
import { REPOSITORY, runProgram, type ProgramResult } from './programs.js';

export const MICROD = join(REPOSITORY, 'dist/microd/main.js');
/** For a bootstrap or join. */
const INITIALIZE_TIMEOUT_MS = 120_000;
/** Short, so that tests see trust changes, role changes and failures quickly. */
const DEFAULT_HEARTBEAT = '500ms';
/** Half the default, which halves election times and is still enough for a loaded machine. */
const NETWORK_LATENCY = '100ms';

export interface DaemonOptions {
  readonly name: string;
  /** `127.0.0.1:port`, from {@link freeAddresses}. */
  readonly address: string;
  readonly stateDir: string;
  readonly logFile: string;
  readonly engine?: 'dqlite' | 'sqlite';
  readonly heartbeat?: string;
  /** The program to start instead of `microd`. It must accept the same flags. */
  readonly program?: string;
  /** A command prefix for the daemon, such as `ip netns exec NAME`. */
  readonly prefix?: readonly string[];
  /** A command prefix for `microctl`. Set it on a simulated host, because the doctor connects to other members. */
  readonly controlPrefix?: readonly string[];
  /** Added to the environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Added to the command line. */
  readonly args?: readonly string[];
}

export class Daemon extends Launcher {
  /** Added to the environment of the next start, for example to select another release. */
  readonly nextEnvironment: Record<string, string> = {};
  /** Added to the command line of the next start, for flags that differ between the members. */
  readonly nextArguments: string[] = [];

  /** Replaces the program from the next start on, for example with that of another release. */
  nextProgram: string | undefined;

  constructor(private readonly options: DaemonOptions) {
    super(options, new ProcessGroups(options.name));
  }

  /** Starts the process without waiting until it responds. */
  spawn(): ChildProcess {
    const {
      prefix = [],
      program = MICROD,
      heartbeat = DEFAULT_HEARTBEAT,
      args = [],
    } = this.options;
    const flags = ['--state-dir', this.stateDir, '--heartbeat', heartbeat, ...args];
    const command = [
      ...prefix,
      process.execPath,
      this.nextProgram ?? program,
      ...flags,
      ...this.nextArguments,
    ];
    return this.launch(command, this.environment());
  }

  /** Bootstraps a cluster, as `microctl init --bootstrap` does. */
  async bootstrap(): Promise<void> {
    await this.initialize({ bootstrap: true });
  }

  /**
   * Joins with `microctl init`, which reads the token from its standard input.
   *
   * @param options further arguments, and a name or address that overrides this daemon's
   */
  tryJoin(
    token: string,
    options: { name?: string; address?: string; more?: readonly string[] } = {},
  ): Promise<ProgramResult> {
    const { name = this.name, address = this.address, more = [] } = options;
    const argv = ['--state-dir', this.stateDir, 'init', name, address, '--token', '-', ...more];
    return runProgram('microctl', argv, this.environment(), token, this.options.controlPrefix);
  }

  /** Like {@link tryJoin}, but throws the command's error message if it fails. */
  async joinByCommand(token: string): Promise<void> {
    const { code, err } = await this.tryJoin(token);
    if (code !== 0) throw new Error(`microctl init ${this.name}: ${err}\n${await this.log()}`);
  }

  /** Joins the cluster that has issued the token, as `microctl init --token` does. */
  async join(token: string, address = this.address): Promise<void> {
    await this.initialize({ join_token: token, address });
  }

  private async initialize(how: {
    bootstrap?: true;
    join_token?: string;
    address?: string;
  }): Promise<void> {
    const { name, address } = this;
    const control = { bootstrap: false, join_token: '', name, address, config: {}, ...how };
    const limit = INITIALIZE_TIMEOUT_MS;
    const response = await overSocket(this.socketPath, 'POST', '/core/control', control, limit);
    if (response.status !== 200) throw new Error(`${name}: ${response.error}\n${await this.log()}`);
  }

  /** Issues a join token for the name, as `microctl tokens add` does. */
  async issueToken(name: string): Promise<string> {
    const response = await this.request('POST', '/core/control/tokens', { name });
    if (typeof response.metadata !== 'string') throw new Error(`${this.name}: ${response.error}`);
    return response.metadata;
  }

  /**
   * Runs `microctl` on this daemon.
   *
   * @returns its standard output
   * @throws Error with its error message if it fails
   */
  async control(...args: string[]): Promise<string> {
    const result = await this.tryControl(...args);
    if (result.code !== 0) {
      throw new Error(`microctl ${args.join(' ')}: ${result.err}\n${await this.log()}`);
    }
    return result.out;
  }

  /** Like {@link control}, for a command that may fail. */
  tryControl(...args: string[]): Promise<ProgramResult> {
    const argv = ['--state-dir', this.stateDir, ...args];
    return runProgram('microctl', argv, this.environment(), '', this.options.controlPrefix);
  }

  /** A request over mutual TLS with the certificate of another daemon, or without one. */
  async requestTls(
    caller: Daemon | undefined,
    method: string,
    path: string,
    body?: unknown,
  ): Promise<ParsedResponse> {
    return overTls(this.address, await this.tlsOptions(caller), method, path, body);
  }

  override async log(lines = 30): Promise<string> {
    return `--- log of ${this.name}\n${await super.log(lines)}`;
  }

  private environment(): NodeJS.ProcessEnv {
    return {
      ...process.env,
      NO_COLOR: '1',
      MICROCLUSTER_NETWORK_LATENCY: NETWORK_LATENCY,
      ...(this.options.engine ? { MICROCLUSTER_ENGINE: this.options.engine } : {}),
      ...this.options.env,
      ...this.nextEnvironment,
    };
  }
}
