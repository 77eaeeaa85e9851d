/** Runs a node in a supervised child process, so that an abort in libdqlite causes a short pause instead of a crash. */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { addAbortHandler, removeAbortHandler } from '../abort-handlers.js';
import { anySignal } from '../any-signal.js';
import { DqliteError, isDqliteError, toError } from '../errors/index.js';
import { INODE_SHORTAGE } from '../native/damage.js';
import { lacksInodes } from '../native/file-system.js';
import type {
  NodeChange,
  NodeHost,
  NodeStartOptions,
  NodeStatus,
  TunnelTrust,
} from '../node-host.js';
import { connectUntraced } from '../compat/opentelemetry/untraced.js';
import { inRootContext } from '../root-context.js';
import { timeLimit } from '../time-limit.js';
import { performance, sleep } from '../timers.js';
import { dialTcp } from '../transport/dial.js';
import { untilAbort } from '../until-abort.js';
import type { NodeInfo } from '../values.js';
import { AcceptedStreams } from './peers/accepted-streams.js';
import { Backoff } from './backoff.js';
import { DatabaseChild } from './database-child.js';
import type { ParentWatch } from './messages.js';
import { NodeStorage } from './node-storage.js';
import { StallWatch, type StallCause } from './stall-watch.js';
import { StatusReport } from './status-report.js';
import { Suspension } from './suspension.js';
import { Trust } from './peers/trust.js';

export interface DqliteProcessOptions {
  /**
   * How the child detects that this process hangs: how often the child pings this process, and how long it waits for a
   * response before it gives up leadership. Default: a ping every 250 ms, and a timeout of 3,500 ms, or 10,000 ms
   * inside a transaction. A shorter timeout turns event loop pauses into elections. A longer one lets a frozen member
   * block writers for longer.
   */
  readonly watch?: ParentWatch;
  /**
   * How long to wait for the directory lock if another node holds it, in milliseconds. Default 15,000, because the
   * database process of a killed application needs a moment to stop gracefully.
   */
  readonly lockWaitMs?: number;
  /**
   * How long the node may be unresponsive, or a leader may leave a committed entry unapplied, before its process is
   * restarted, in milliseconds. Default 60,000.
   */
  readonly stallTimeoutMs?: number;
}

/** What the supervisor knows about stalls of the database process. */
export interface StallReport {
  /** How long the node has been unresponsive, in milliseconds; 0 while it responds. */
  readonly unresponsiveMs: number;
  /** How long the leader has left the same committed entry unapplied, in milliseconds; 0 while it makes progress. */
  readonly notApplyingMs?: number;
  /** The process is restarted when `unresponsiveMs` or `notApplyingMs` reaches this value. */
  readonly timeoutMs: number;
  /** The number of restarts that stalls have caused. */
  readonly restarts: number;
  readonly msSinceRestart: number | undefined;
  /** The kind of stall that caused the last restart. */
  readonly lastCause?: 'unresponsive' | 'not-applying' | undefined;
}

const DEFAULT_WATCH: ParentWatch = {
  intervalMs: 250,
  silenceMs: 3_500,
  transactionSilenceMs: 10_000,
};
const DEFAULT_STALL_TIMEOUT_MS = 60_000;
const DEFAULT_LOCK_WAIT_MS = 15_000;
const LOCK_POLL_MS = 50;
const RECOVER_MS = 60_000;
const TRUST_MS = 5_000;

/** The state from `start()` to `stop()`, which can span any number of child processes. */
interface Run {
  options: NodeStartOptions;
  readonly stopping: AbortController;
  readonly backoff: Backoff;
  child?: DatabaseChild | undefined;
  stallWatch?: StallWatch | undefined;
  /** From `performance.now()`, which changes of the system clock do not affect. */
  startedAt: number;
  /** Settles when no launch is in progress. */
  launching: Promise<void>;
}

/**
 * A {@link NodeHost} in a supervised child process. The child is restarted with back-off if it crashes or stalls. It
 * stops gracefully if this process dies, and gives up leadership if this process hangs.
 */
export class DqliteProcess implements NodeHost {
  /** @internal */
  readonly storage: NodeStorage = new NodeStorage(() => this.#run?.child);
  readonly #watch: ParentWatch;
  readonly #lockWaitMs: number;
  readonly #stallTimeoutMs: number;
  readonly #report = new StatusReport();
  readonly #streams = new AcceptedStreams((signal) => this.dialLocal(signal));
  readonly #suspension = new Suspension();
  #run: Run | undefined;
  #stopped: Promise<void> = Promise.resolve();
  #stallRestarts = 0;
  /** `at` is from `performance.now()`. */
  #lastStall: { readonly at: number; readonly cause: StallCause } | undefined;

  constructor({
    watch = DEFAULT_WATCH,
    lockWaitMs = DEFAULT_LOCK_WAIT_MS,
    stallTimeoutMs = DEFAULT_STALL_TIMEOUT_MS,
  }: DqliteProcessOptions = {}) {
    this.#watch = watch;
    this.#lockWaitMs = lockWaitMs;
    this.#stallTimeoutMs = stallTimeoutMs;
  }

  get status(): NodeStatus {
    return this.#report.status;
  }

  /** The child's process ID; `undefined` while there is no child. */
  get pid(): number | undefined {
    return this.#run?.child?.pid;
  }

  get stalls(): StallReport {
    const { at, cause } = this.#lastStall ?? {};
    return {
      unresponsiveMs: this.#run?.stallWatch?.unresponsiveMs ?? 0,
      notApplyingMs: this.#run?.stallWatch?.notApplyingMs ?? 0,
      timeoutMs: this.#stallTimeoutMs,
      restarts: this.#stallRestarts,
      msSinceRestart: at === undefined ? undefined : performance.now() - at,
      lastCause: cause,
    };
  }

  reportTransaction(isOpen: boolean): void {
    this.#run?.child?.reportTransaction(isOpen);
  }

  async start(options: NodeStartOptions, signal?: AbortSignal): Promise<void> {
    this.#requireIdle('start it');
    if (options.transport.kind === 'tunnel') this.#streams.setTrust(checked(options.transport));
    const run: Run = {
      options,
      stopping: new AbortController(),
      backoff: new Backoff(),
      startedAt: 0,
      launching: Promise.resolve(),
    };
    this.#run = run;
    this.#report.set('starting');
    const cancel = () => run.stopping.abort(signal?.reason);
    addAbortHandler(signal, cancel);
    if (signal?.aborted === true) cancel();
    try {
      const launch = this.#launch(run);
      run.launching = launch.catch(() => undefined);
      await launch;
    } catch (error) {
      if (this.#run === run) this.#run = undefined;
      if (this.status === 'starting') this.#report.set('failed', toError(error));
      throw error;
    } finally {
      removeAbortHandler(signal, cancel);
    }
  }

  async dialLocal(signal: AbortSignal): Promise<Duplex> {
    const run = this.#run;
    if (run?.child === undefined || this.status !== 'running') {
      if (this.status !== 'restarting')
        throw new DqliteError('NOT_OPEN', { what: 'The local node' });
      const address = run?.options.address ?? 'unknown';
      throw new DqliteError('CONNECTION_LOST', {
        address,
        reason: 'the database process is being restarted',
      });
    }
    // Over TCP, dial libdqlite's listener, which is the shortest path.
    return run.options.transport.kind === 'tcp'
      ? connectUntraced(() => dialTcp(run.options.address, signal))
      : run.child.dial(signal);
  }

  /**
   * Waits until this follower has stored the entries that it missed before it started. Gives up after two seconds if it
   * sees no Raft messages, as on a spare, under a Go leader or with the plain TCP transport.
   */
  async waitForCatchUp(signal: AbortSignal): Promise<void> {
    await this.#run?.child?.request({ type: 'catch-up' }, signal);
  }

  acceptRaw(socket: Socket, head: Buffer): void {
    const child = this.status === 'running' ? this.#run?.child : undefined;
    if (child === undefined) socket.destroy();
    else child.sendSocket(socket, head);
  }

  acceptStream(stream: Duplex, peerCertificate: string): void {
    this.#streams.accept(stream, peerCertificate);
  }

  async updateTrust(trust: TunnelTrust): Promise<void> {
    this.#streams.setTrust(checked(trust));
    const run = this.#run;
    if (run === undefined || run.options.transport.kind !== 'tunnel') return;
    // Store the new trust list, so that a restarted child gets it too.
    run.options = { ...run.options, transport: { kind: 'tunnel', ...trust } };
    try {
      await run.child?.request({ type: 'trust', trust }, timeLimit(TRUST_MS));
    } catch (error) {
      if (!isDqliteError(error, 'NODE_CRASHED')) throw error;
    }
  }

  async restart(change: NodeChange, signal: AbortSignal): Promise<void> {
    const run = this.#run;
    const child = run?.child;
    if (run === undefined || child === undefined || this.status !== 'running') {
      throw new DqliteError('NODE_STATE', { action: 'restart it', state: this.status });
    }
    signal.throwIfAborted();
    const before = run.options;
    run.options = { ...before, ...change };
    // Set the status first. Otherwise the exit would count as a crash and trigger a second restart.
    this.#report.set('restarting');
    const changed = this.#replace(run, child, anySignal(signal, run.stopping.signal));
    run.launching = changed.catch(() => {
      // Restore the previous options, but keep the current trust list.
      run.options = { ...before, transport: run.options.transport };
      return this.#restart(run);
    });
    try {
      await changed;
    } catch (error) {
      await untilAbort(run.launching, signal);
      throw error;
    }
  }

  stop(signal?: AbortSignal): Promise<void> {
    if (this.status !== 'stopping' && this.status !== 'stopped' && this.#run !== undefined) {
      this.#stopped = this.#stop(this.#run, signal);
    }
    return this.#stopped;
  }

  async recover(directory: string, members: readonly NodeInfo[]): Promise<void> {
    this.#requireIdle('recover');
    const child = DatabaseChild.spawn();
    try {
      await child.request({ type: 'recover', directory, members }, timeLimit(RECOVER_MS));
    } finally {
      await child.close();
    }
  }

  /**
   * Kills the process and starts no new one until {@link resume} is called. Use it when the node must not write to
   * disk. The status is `restarting` in the meantime. Idempotent.
   */
  suspend(): void {
    this.#suspension.begin();
    this.#run?.child?.kill();
  }

  /** Allows the process to restart. Idempotent. */
  resume(): void {
    this.#suspension.end();
  }

  onStatus(listener: (status: NodeStatus, reason?: Error) => void): () => void {
    return this.#report.listen(listener);
  }

  async #replace(run: Run, child: DatabaseChild, signal: AbortSignal): Promise<void> {
    await this.#streams.drain();
    await child.close(signal);
    await this.#suspension.waitForEnd(signal);
    await this.#launch(run, signal);
  }

  /** The process and its supervision outlive the caller that starts or restarts it. */
  #launch(run: Run, signal = run.stopping.signal): Promise<void> {
    return inRootContext(() => this.#spawn(run, signal));
  }

  async #spawn(run: Run, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const child = DatabaseChild.spawn((event) => {
      // libdqlite reports a file that it cannot create as an I/O error.
      const isShortage = event.kind === 'failed' && lacksInodes(run.options.directory);
      this.storage.record(isShortage ? { ...event, detail: INODE_SHORTAGE } : event);
    });
    run.child = child;
    try {
      await this.#startNode(run, child, signal);
    } catch (error) {
      run.child = undefined;
      await child.close();
      throw error;
    }
    run.startedAt = performance.now();
    run.stallWatch = this.#watchForStall(child);
    void child.exited.then((reason) => this.#onExit(run, reason));
    this.#report.set('running');
  }

  #watchForStall(child: DatabaseChild): StallWatch {
    const timeoutMs = this.#stallTimeoutMs;
    return new StallWatch({
      dial: (signal) => this.dialLocal(signal),
      waitingIndex: async (signal) =>
        (await child.request({ type: 'waiting-index' }, signal)).index ?? 0n,
      timeoutMs,
      onStalled: (cause) => {
        this.#stallRestarts += 1;
        this.#lastStall = { at: performance.now(), cause };
        const failure = cause === 'unresponsive' ? 'responded' : 'applied a committed entry';
        child.kill(`it was killed because it had not ${failure} for ${timeoutMs} ms`);
      },
    });
  }

  async #startNode(run: Run, child: DatabaseChild, signal: AbortSignal): Promise<void> {
    const deadline = performance.now() + this.#lockWaitMs;
    for (;;) {
      try {
        const { reservedTables, reservedUpdates } = this.storage;
        await child.request(
          {
            type: 'start',
            options: run.options,
            watch: this.#watch,
            reservedTables,
            reservedUpdates,
          },
          signal,
        );
        return;
      } catch (error) {
        if (!isDqliteError(error, 'DIRECTORY_LOCKED') || performance.now() >= deadline) throw error;
        await sleep(LOCK_POLL_MS, { signal });
      }
    }
  }

  #onExit(run: Run, reason: DqliteError): void {
    run.child = undefined;
    run.stallWatch?.close();
    run.stallWatch = undefined;
    if (this.status !== 'running') return;
    this.#streams.closeAll();
    this.#report.set('restarting', this.#crashOf(reason));
    run.launching = this.#restart(run);
  }

  /** Retries until the node runs or is stopped. Never rejects. */
  async #restart(run: Run): Promise<void> {
    const signal = run.stopping.signal;
    let ranMs = performance.now() - run.startedAt;
    for (;;) {
      try {
        // A suspension is not a crash, so it needs no back-off.
        if (!this.#suspension.isActive) {
          await sleep(run.backoff.next(ranMs), { signal });
        }
        await this.#suspension.waitForEnd(signal);
        await this.#launch(run);
        return;
      } catch (error) {
        if (signal.aborted) return;
        ranMs = 0;
        this.#report.set('restarting', this.#crashOf(error));
        if (isDqliteError(error, 'STATE_FILES', 'NODE_START_FAILED'))
          this.storage.recordFailedStart(error);
      }
    }
  }

  /** The reason for a restart, or `undefined` if {@link suspend} has ended the process. */
  #crashOf(error: unknown): Error | undefined {
    return this.#suspension.isActive ? undefined : toError(error);
  }

  async #stop(run: Run, signal: AbortSignal | undefined): Promise<void> {
    this.#report.set('stopping');
    run.stopping.abort();
    await run.launching;
    await this.#streams.drain();
    await run.child?.close(signal);
    this.#run = undefined;
    this.#report.set('stopped');
  }

  #requireIdle(action: string): void {
    if (this.#run !== undefined)
      throw new DqliteError('NODE_STATE', { action, state: this.status });
  }
}

function checked(trust: TunnelTrust): TunnelTrust {
  if ('strangers' in trust) throw new TypeError('Rename the option strangers to blockedAddresses');
  try {
    return new Trust(trust).source;
  } catch (cause) {
    const reason = 'a certificate cannot be parsed';
    throw new DqliteError('MISUSE', { what: 'The trust list', reason }, { cause });
  }
}
