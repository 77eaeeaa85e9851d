/** A real `microd` for end-to-end tests: its process, its command line, and requests to it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ProcessGroups } from './process-group.js';
import { type ParsedResponse, overSocket, overTls } from './requests.js';
import { REPOSITORY, runProgram, type ProgramResult } from './programs.js';
import { eventually } from './eventually.js';

const READY_TIMEOUT_MS = 120_000;
/** For a bootstrap or join. */
const INITIALIZE_TIMEOUT_MS = 120_000;
const EXIT_TIMEOUT_MS = 120_000;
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

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** One daemon, which can be started, killed and restarted. */
export class Daemon {
  readonly name: string;
  readonly address: string;
  readonly stateDir: string;
  readonly logFile: string;
  /** Added to the environment of the next start, for example to select another release. */
  readonly nextEnvironment: Record<string, string> = {};
  /** Added to the command line of the next start, for flags that differ between the members. */
  readonly nextArguments: string[] = [];
  private child: ChildProcess | undefined;
  private readonly groups: ProcessGroups;

  constructor(private readonly options: DaemonOptions) {
    this.name = options.name;
    this.address = options.address;
    this.stateDir = options.stateDir;
    this.logFile = options.logFile;
    this.groups = new ProcessGroups(options.name);
  }

  get pid(): number {
    if (this.child?.pid === undefined) throw new Error(`${this.name} was not started`);
    return this.child.pid;
  }

  get socketPath(): string {
    return join(this.stateDir, 'control.socket');
  }

  /** Starts the process without waiting until it responds. */
  spawn(): ChildProcess {
    const log = openSync(this.logFile, 'a');
    const [command = process.execPath, ...prefix] = [
      ...(this.options.prefix ?? []),
      process.execPath,
    ];
    const child = spawn(
      command,
      [
        ...prefix,
        this.options.program ?? join(REPOSITORY, 'dist/microd/main.js'),
        '--state-dir',
        this.stateDir,
        '--heartbeat',
        this.options.heartbeat ?? DEFAULT_HEARTBEAT,
        ...(this.options.args ?? []),
        ...this.nextArguments,
      ],
      { detached: true, stdio: ['ignore', log, log], env: this.environment() },
    );
    closeSync(log);
    this.groups.add(child);
    this.child = child;
    return child;
  }

  /** Starts the process and waits until it is ready. */
  async start(): Promise<void> {
    const child = this.spawn();
    const over = new AbortController();
    const died = once(child, 'exit', { signal: over.signal }).then(async ([code, signal]) => {
      throw new Error(`${this.name} exited with ${signal ?? `code ${code}`}:\n${await this.log()}`);
    });
    try {
      await Promise.race([died, this.ready()]);
    } finally {
      over.abort();
      died.catch(() => undefined);
    }
  }

  /** Waits until a process that was started with {@link spawn} is ready. */
  async ready(): Promise<void> {
    await eventually(`${this.name} to be ready`, READY_TIMEOUT_MS, async () => {
      const { status, error } = await this.request('GET', '/core/1.0/ready');
      if (status !== 200) throw new Error(error);
    });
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

  /** A request over the control socket. */
  request(method: string, path: string, body?: unknown): Promise<ParsedResponse> {
    return overSocket(this.socketPath, method, path, body);
  }

  /** A request over mutual TLS with the certificate of another daemon, or without one. */
  async requestTls(
    caller: Daemon | undefined,
    method: string,
    path: string,
    body?: unknown,
  ): Promise<ParsedResponse> {
    const clusterCertificate = await this.file('cluster.crt');
    const servername = /DNS:([^,]+)/.exec(
      new X509Certificate(clusterCertificate).subjectAltName ?? '',
    )?.[1];
    const identity = caller
      ? { cert: await caller.file('server.crt'), key: await caller.file('server.key') }
      : {};
    const tls = { ...identity, ca: clusterCertificate, ...(servername ? { servername } : {}) };
    return overTls(this.address, tls, method, path, body);
  }

  /** The text of a file in the state directory. */
  file(path: string): Promise<string> {
    return readFile(join(this.stateDir, path), 'utf8');
  }

  /** Sends a signal to the daemon, but not to its database process. */
  signal(signal: NodeJS.Signals): void {
    process.kill(this.pid, signal);
  }

  /** Kills the daemon with SIGKILL, and waits until its database process has exited too. */
  async kill(): Promise<void> {
    if (this.isRunning()) this.signal('SIGKILL');
    await this.exit();
    await this.gone();
  }

  /** Stops the daemon with SIGTERM. */
  async stop(): Promise<Exit> {
    if (this.isRunning()) this.signal('SIGTERM');
    const exit = await this.exit();
    await this.gone();
    return exit;
  }

  /** Waits for the process to exit. */
  async exit(): Promise<Exit> {
    const { child } = this;
    if (!child) throw new Error(`${this.name} was not started`);
    if (this.isRunning())
      await once(child, 'exit', { signal: AbortSignal.timeout(EXIT_TIMEOUT_MS) });
    return { code: child.exitCode, signal: child.signalCode };
  }

  /** Waits until the daemon and all its children have exited. */
  async gone(): Promise<void> {
    await this.groups.gone();
  }

  /** Kills the daemon and all its children. */
  async destroy(): Promise<void> {
    await this.groups.destroy();
  }

  /** The last lines that the daemon logged. */
  async log(lines = 30): Promise<string> {
    const text = await readFile(this.logFile, 'utf8').catch(() => '');
    return `--- log of ${this.name}\n${text.trimEnd().split('\n').slice(-lines).join('\n')}`;
  }

  isRunning(): boolean {
    return this.child?.exitCode === null && this.child.signalCode === null;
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
