/** One daemon of the cluster under test, with the operations that faults need. */
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type { FaultyDisk } from '../../../libs/dqlite/test/disk/faulty-disk.fixture.js';
import { databaseProcess } from '../../cluster/processes.js';
import { Daemon, type DaemonOptions } from '../../support/daemon.js';
import { runProgram } from '../../support/programs.js';
import { raftTerm } from '../../support/raft-term.js';
import { overSocket } from '../../../scripts/demo/requests.mjs';
import { findingsSchema, overviewSchema, type Finding, type Overview } from '../history/doctor.js';
import { executionRecordSchema, type Execution } from '../history/execution.js';

const QUERY_TIMEOUT_MS = 5_000;
const OVERVIEW_TIMEOUT_MS = 10_000;
const DOCTOR_TIMEOUT_MS = 30_000;

const nodes = z.object({
  leader: z.string(),
  nodes: z.array(z.object({ address: z.string(), role: z.string() })).min(1),
});

/** One member's view of the Raft configuration. */
export type Nodes = z.infer<typeof nodes>;

export type MemberOptions = DaemonOptions & {
  readonly host: number;
  readonly voters: number | undefined;
  readonly isWitness: boolean;
  readonly domain: number | undefined;
};

export class Member {
  /** Whether its clients wait instead of starting their next operation. */
  areClientsPaused = false;
  /** How often a fault has damaged its files. */
  damages = 0;
  /** The disk of its state directory, if faults can be injected into it. */
  disk: FaultyDisk | undefined;
  readonly host: number;
  readonly name: string;
  readonly address: string;
  /** A witness has only the Core API. */
  readonly isWitness: boolean;
  readonly domain: number | undefined;
  readonly hookLog: string;
  private readonly executionLog: string;
  private current: Daemon;

  constructor(private options: MemberOptions) {
    this.host = options.host;
    this.name = options.name;
    this.address = options.address;
    this.isWitness = options.isWitness;
    this.domain = options.domain;
    this.hookLog = `${options.stateDir}.hooks`;
    this.executionLog = `${options.stateDir}.executions`;
    this.current = this.make();
  }

  get daemon(): Daemon {
    return this.current;
  }

  /** Sets the program for the next start, for a rolling upgrade. The daemon must not be running. */
  useProgram(program: string): void {
    this.options = { ...this.options, program };
    this.current = this.make();
  }

  /** Call it before the first start. */
  useDisk(disk: FaultyDisk): void {
    this.disk = disk;
    const prefix = [...(this.options.prefix ?? []), ...disk.prefix];
    this.options = { ...this.options, prefix, controlPrefix: disk.prefix };
    this.current = this.make();
  }

  /** Sends a request with a short timeout and returns its `metadata`. Throws on an error response. */
  async request(
    method: string,
    path: string,
    body?: unknown,
    timeoutMs = QUERY_TIMEOUT_MS,
  ): Promise<unknown> {
    const { socketPath } = this.daemon;
    const response = await overSocket(socketPath, method, path, body, timeoutMs);
    if (response.status !== 200) throw new Error(`${this.name}: ${response.error}`);
    return response.metadata;
  }

  /** The leader, and the nodes as the leader lists them. */
  async nodes(): Promise<Nodes> {
    // Only a witness uses the doctor's report, because it costs much more.
    const path = this.isWitness ? '/core/internal/report' : '/1.0/workload/nodes';
    return nodes.parse(await this.request('GET', path));
  }

  async overview(): Promise<Overview> {
    const path = '/core/1.0/overview';
    return overviewSchema.parse(await this.request('GET', path, undefined, OVERVIEW_TIMEOUT_MS));
  }

  /** Runs `microctl doctor` with this member's network, disk and clock. */
  async doctor(): Promise<Finding[]> {
    const { stateDir, prefix = [], env } = this.options;
    const args = ['--state-dir', stateDir, 'doctor', '--format', 'json'];
    const limited = ['timeout', '--signal=KILL', String(DOCTOR_TIMEOUT_MS / 1000), ...prefix];
    const { code, out, err } = await Promise.race([
      runProgram('microctl', args, { ...process.env, ...env }, '', limited),
      // A process on a hung disk cannot exit.
      sleep(DOCTOR_TIMEOUT_MS, { code: null, out: '', err: 'timed out' }, { ref: false }),
    ]);
    if (code !== 0 && code !== 2) throw new Error(`microctl doctor: ${err.trim()}`);
    return findingsSchema.parse(JSON.parse(out));
  }

  /** The Raft term on this member's disk. Every election increases it. */
  term(): bigint {
    return raftTerm(this.daemon.stateDir);
  }

  /** What the scheduled jobs and job handlers of all of this member's processes have recorded. */
  executions(): Execution[] {
    if (!existsSync(this.executionLog)) return [];
    // The text after the last newline is empty, or is still being written.
    const lines = readFileSync(this.executionLog, 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => ({
      ...executionRecordSchema.parse(JSON.parse(line)),
      member: this.name,
    }));
  }

  /** Kills only the database process. Throws if there is none. */
  killDatabase(): void {
    process.kill(databaseProcess(this.daemon.pid), 'SIGKILL');
  }

  /** Signals the daemon and its database process, like a machine that freezes or loses power. */
  signalAll(signal: 'SIGSTOP' | 'SIGCONT' | 'SIGKILL'): void {
    process.kill(-this.daemon.pid, signal);
  }

  private make(): Daemon {
    const { voters, isWitness, domain } = this.options;
    const env = {
      ...this.options.env,
      // An empty variable selects the default.
      MICROCLUSTER_VOTERS: String(voters ?? ''),
      MICROCLUSTER_WITNESS: isWitness ? '1' : '',
      MICROCLUSTER_FAILURE_DOMAIN: String(domain ?? ''),
      FAULT_HOOK_LOG: this.hookLog,
      FAULT_EXECUTION_LOG: this.executionLog,
      // Measure the production default, not the lower value that speeds up other tests.
      MICROCLUSTER_NETWORK_LATENCY: '',
    };
    return new Daemon({ ...this.options, env });
  }
}
