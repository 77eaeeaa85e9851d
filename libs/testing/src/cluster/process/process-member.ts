/** A member in a separate process, which can really be killed and paused. */
import { errorMessage } from '@microcluster/dqlite/internal/thrown';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import type { MicroclusterClient } from '@microcluster/nest/client';
import type { ClusterMember, MemberState } from '../cluster-member.js';
import { clientOf } from '../member-client.js';
import { endOfLog, logFileOf } from '../member-log.js';
import type { MemberLaunch } from './member-launch.js';
import { MemberProcess } from './member-process.js';

/** The timeout of a graceful shutdown, in milliseconds. */
const STOP_TIMEOUT_MS = 60_000;

/** A member in a separate process. Observe it through its `client`, its listeners and its log. */
export class ProcessMember implements ClusterMember {
  readonly number: number;
  readonly name: string;
  readonly address: string;
  readonly stateDir: string;
  readonly client: MicroclusterClient;
  readonly standsStillAlone = true;
  private process: MemberProcess | undefined;
  private current: MemberState = 'stopped';

  constructor(private readonly launch: MemberLaunch) {
    const { plan } = launch;
    this.number = plan.number;
    this.name = plan.name;
    this.address = plan.address;
    this.stateDir = plan.stateDir;
    this.client = clientOf(plan);
  }

  /** It is also `killed` if the process ended on its own with a signal or a non-zero exit code. */
  get state(): MemberState {
    return this.current;
  }

  /** The process ID, which is also its process group ID. `undefined` while the member is stopped or killed. */
  get pid(): number | undefined {
    return this.process?.pid;
  }

  async leads(signal: AbortSignal): Promise<boolean> {
    if (this.process === undefined) throw new Error(`Member ${this.name} is ${this.current}`);
    return this.process.leads(signal);
  }

  logs(count = 50): string {
    return endOfLog(logFileOf(this), count);
  }

  async start(): Promise<void> {
    if (this.process !== undefined) throw new Error(`Member ${this.name} is already running`);
    const started = new MemberProcess(this.launch);
    this.process = started;
    this.current = 'running';
    void this.follow(started);
    try {
      await started.started;
    } catch (cause) {
      await this.kill();
      const reason = errorMessage(cause);
      throw new Error(`Member ${this.name} could not be started: ${reason}`, { cause });
    }
  }

  pause(): void {
    if (this.current !== 'running') throw new Error(`Member ${this.name} is ${this.current}`);
    this.process?.signalAll('SIGSTOP');
    this.current = 'paused';
  }

  resume(): void {
    if (this.current !== 'paused') return;
    this.process?.signalAll('SIGCONT');
    this.current = 'running';
  }

  /** @throws Error if the process exits with a failure, or has to be killed because it does not exit in time */
  async stop(): Promise<void> {
    const ending = this.process;
    if (ending === undefined) return;
    this.resume();
    ending.terminate();
    const killTimer = setTimeout(() => ending.signalAll('SIGKILL'), STOP_TIMEOUT_MS);
    const how = await ending.exited;
    clearTimeout(killTimer);
    if (how !== 'exit code 0') {
      throw new Error(
        `Member ${this.name} did not shut down gracefully: its process ended with ${how}`,
      );
    }
  }

  async kill(): Promise<void> {
    const ending = this.process;
    if (ending === undefined) return;
    ending.signalAll('SIGKILL');
    await ending.exited;
  }

  async close(): Promise<void> {
    try {
      await this.kill();
    } finally {
      await this.client.close();
    }
  }

  /** Updates the state when the process exits. It subscribes first, so other waiters see the new state. */
  private async follow(run: MemberProcess): Promise<void> {
    const how = await run.exited;
    this.process = undefined;
    this.current = how === 'exit code 0' ? 'stopped' : 'killed';
  }
}
