/** One database process: spawns it, sends it requests and sockets, and stops it. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { Socket } from 'node:net';
import { dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { addAbortHandler, removeAbortHandler } from '../abort-handlers.js';
import { anySignal } from '../any-signal.js';
import { detachSocket, type SocketHandle } from '../compat/node/sockets.js';
import { DqliteError } from '../errors/index.js';
import { timeLimit } from '../time-limit.js';
import { clearTimeout, setTimeout } from '../timers.js';
import { CrashOutput } from './crash-output.js';
import {
  deserializeError,
  parseFromChild,
  TRANSACTION_STATE,
  type ChildRequest,
  type Results,
  type StorageEvent,
  type ToChild,
} from './messages.js';
import { SocketQueue } from './socket-queue.js';

/** A response, and the socket that came with it. */
type Result = Results & { readonly socket?: Socket | undefined };
type Settle = (outcome: Error | Result) => void;

/** The timeouts for a graceful stop, for the exit that follows, and for reading the rest of stderr. */
const STOP_MS = 20_000;
const EXIT_MS = 5_000;
const STDERR_DRAIN_MS = 500;
/** The pinned engine exits with this code, `EX_IOERR`, when it cannot write to its disk. */
const DISK_ERROR = 74;
/**
 * The tracing variables take effect whatever their value, and two processes cannot share debugger options. Extra CAs
 * make Node load all of its own at startup, although this process trusts only the cluster's certificates.
 */
const NOT_INHERITED = ['LIBDQLITE_TRACE', 'LIBRAFT_TRACE', 'NODE_OPTIONS', 'NODE_EXTRA_CA_CERTS'];
/**
 * The process mostly forwards buffers, and has a small heap. By default, V8 would let the space for new objects grow to
 * 32 MiB or more, and use four threads, for each of which glibc keeps a separate pool of memory.
 */
const V8_OPTIONS = ['--max-semi-space-size=2', '--v8-pool-size=1'];

/**
 * The node allocates and frees a lot of memory for each write. Without these settings, glibc returns it to the kernel
 * and requests it again each time. They cost at most the trim threshold in memory for each arena. By default, most
 * threads of the pool would get their own arena, and reads of large values would fill them all. Sizes are in bytes, and
 * the application's environment overrides these settings.
 */
const ALLOCATOR = {
  MALLOC_ARENA_MAX: '2',
  MALLOC_MMAP_THRESHOLD_: String(4 * 1024 * 1024),
  MALLOC_TOP_PAD_: String(1024 * 1024),
  MALLOC_TRIM_THRESHOLD_: String(32 * 1024 * 1024),
};

/**
 * The pinned engine runs statements and disk writes on libuv's pool, which has four threads by default. Four slow
 * statements would then stop the node. The engine lets reads without priority use 32 threads (`read-threads.inc.h`).
 */
const THREAD_POOL = { UV_THREADPOOL_SIZE: '40' };

/** A running database process and the IPC channel to it. */
export class DatabaseChild {
  /**
   * Resolves when the process has exited, with an error that describes why. After a crash of the pinned engine, the
   * error's `cause` is an array with the frames of the backtrace.
   */
  readonly exited: Promise<DqliteError>;
  readonly #process: ChildProcess;
  readonly #onStorage: (event: StorageEvent) => void;
  readonly #pending = new Map<number, Settle>();
  readonly #sockets = new SocketQueue((...next) => this.#sendSocket(...next));
  /**
   * Sockets in the queue of the IPC channel. Node detaches a socket's handle when it sends it, so the handle is kept too.
   */
  readonly #queuedSockets = new Map<Socket, SocketHandle | undefined>();
  /** The handle that was sent last. Node leaks it if the child exits before acknowledging it. */
  #unconfirmed: SocketHandle | undefined;
  readonly #output = new CrashOutput();
  #nextRequest = 1;
  #killReason: string | undefined;

  private constructor(child: ChildProcess, onStorage: (event: StorageEvent) => void) {
    this.#onStorage = onStorage;
    this.#process = child;
    child.on('message', (value: unknown, socket: unknown) => {
      this.#receive(value, socket instanceof Socket ? socket : undefined);
    });
    // Ignore write errors. They occur only if the process has exited, which `exited` reports.
    child.stdin?.on('error', () => undefined);
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#output.append(text);
    });
    this.exited = new Promise((resolve) => {
      const onEnd = (reason: string) => {
        const error = new DqliteError('NODE_CRASHED', { reason }, { cause: this.#output.frames });
        for (const settle of this.#pending.values()) settle(error);
        this.#sockets.clear();
        for (const [socket, handle] of this.#queuedSockets) {
          socket.destroy();
          handle?.close();
        }
        this.#unconfirmed?.close();
        resolve(error);
      };
      // Listen for 'exit', because Node does not emit 'close' after the parent has disconnected.
      child.once('exit', (code, signal) => {
        void drainStderr(child).then(() => {
          if (code === DISK_ERROR) onStorage({ kind: 'failed', detail: this.#output.lastLine });
          return onEnd(this.#describeExit(code, signal));
        });
      });
      child.on('error', (error) => {
        if (child.pid === undefined) onEnd(error.message);
      });
    });
  }

  static spawn(onStorage: (event: StorageEvent) => void = () => undefined): DatabaseChild {
    const environment: NodeJS.ProcessEnv = { ...ALLOCATOR, ...process.env, ...THREAD_POOL };
    for (const name of NOT_INHERITED) delete environment[name];
    return new DatabaseChild(
      fork(databaseProgram(), [], {
        env: environment,
        execArgv: V8_OPTIONS,
        serialization: 'advanced',
        stdio: ['pipe', 'ignore', 'pipe', 'ipc'],
      }),
      onStorage,
    );
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /**
   * Tells the child whether the application is inside a transaction. If so, the child waits longer before it considers
   * this process hung. The report is delivered even if the caller then blocks the event loop.
   */
  reportTransaction(isOpen: boolean): void {
    this.#process.stdin?.write(Uint8Array.of(TRANSACTION_STATE[isOpen ? 'open' : 'closed']));
  }

  /**
   * Sends a request and waits for the response.
   *
   * @throws DqliteError the child's error, `NODE_CRASHED` if the child exits first, or `ABORTED` if `signal` aborts
   */
  request(message: ChildRequest, signal: AbortSignal): Promise<Result> {
    return new Promise((resolve, reject) => {
      const request = this.#nextRequest++;
      const onAbort = () => {
        const what = `The request '${message.type}' to the database process`;
        settle(new DqliteError('ABORTED', { what }, { cause: signal.reason }));
      };
      const settle: Settle = (outcome) => {
        this.#pending.delete(request);
        removeAbortHandler(signal, onAbort);
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome);
      };
      this.#pending.set(request, settle);
      addAbortHandler(signal, onAbort);
      if (signal.aborted) {
        onAbort();
      } else if (!this.#send({ ...message, request })) {
        settle(new DqliteError('NODE_CRASHED', { reason: 'it has already exited' }));
      }
    });
  }

  /** Returns a socket that is connected directly to the node. Its data bypasses the child's event loop. */
  async dial(signal: AbortSignal): Promise<Socket> {
    const { socket } = await this.request({ type: 'dial' }, signal);
    if (socket === undefined) {
      throw new DqliteError('CONNECTION_LOST', {
        address: 'the local node',
        reason: 'the response contained no socket',
      });
    }
    socket.on('error', () => socket.destroy());
    return socket;
  }

  /**
   * Passes an accepted TCP socket to the child. The local socket is destroyed once it is sent, or if it cannot be sent.
   */
  sendSocket(socket: Socket, head: Buffer): void {
    this.#sockets.add(socket, head);
  }

  /**
   * Kills the process immediately. Raft's files survive this as they survive a crash.
   *
   * @param reason reported as the cause of the exit
   */
  kill(reason?: string): void {
    this.#killReason = reason;
    this.#process.kill('SIGKILL');
  }

  /** Stops the node and waits for the process to exit. Kills the process on timeout or if `signal` aborts. */
  async close(signal?: AbortSignal): Promise<void> {
    const deadline = timeLimit(STOP_MS);
    const timeout = anySignal(deadline, signal);
    try {
      await this.request({ type: 'stop' }, timeout);
    } catch {
      // The process has exited or will be killed. Raft's files survive both.
      if (timeout.aborted) this.#process.kill('SIGKILL');
    }
    if (this.#process.connected) this.#process.disconnect();
    const timer = setTimeout(() => this.#process.kill('SIGKILL'), EXIT_MS);
    await this.exited;
    clearTimeout(timer);
  }

  #sendSocket(socket: Socket, head: Buffer, done: () => void): void {
    const handle = detachSocket(socket);
    this.#queuedSockets.set(socket, handle);
    const forget = () => {
      this.#queuedSockets.delete(socket);
      socket.destroy();
      done();
    };
    const sent = () => {
      this.#unconfirmed = handle;
      forget();
    };
    if (!this.#send({ type: 'accept', head }, socket, sent)) forget();
  }

  #send(message: ToChild, socket?: Socket, sent: () => void = () => undefined): boolean {
    if (!this.#process.connected) return false;
    this.#process.send(message, socket, undefined, sent);
    return true;
  }

  #receive(value: unknown, socket: Socket | undefined): void {
    const message = parseFromChild(value, 'message');
    if (message.type === 'ping') {
      this.#send({ type: 'pong' });
      return;
    }
    if (message.type === 'storage') {
      this.#onStorage(message);
      // After a failed test write, the node's memory may no longer match its files.
      if (message.kind === 'failed') this.kill(message.detail);
      return;
    }
    const settle = this.#pending.get(message.request);
    if (settle === undefined) {
      // The request was aborted in the meantime.
      socket?.destroy();
    } else {
      settle(message.type === 'failed' ? deserializeError(message) : { ...message, socket });
    }
  }

  #describeExit(code: number | null, signal: string | null): string {
    if (this.#killReason !== undefined) return this.#killReason;
    const how = signal === null ? `exit code ${code}` : `signal ${signal}`;
    const { lastLine } = this.#output;
    return lastLine === '' ? how : `${how}: ${lastLine}`;
  }
}

/** Waits briefly for the remaining stderr output of a process that has exited. */
async function drainStderr({ stderr }: ChildProcess): Promise<void> {
  if (stderr === null || stderr.closed) return;
  await once(stderr, 'close', { signal: timeLimit(STDERR_DRAIN_MS) }).catch(() => undefined);
}

/**
 * Finds the entry point of the database process. In a bundle, which may have no `node_modules`, it is next to this
 * file.
 */
function databaseProgram(): string {
  // Build the path by hand, because Rspack and webpack would replace `new URL(name, import.meta.url)` with an import.
  const file = fileURLToPath(import.meta.url);
  const bundled = join(dirname(file), `database-process${extname(file)}`);
  if (existsSync(bundled)) return bundled;
  return createRequire(import.meta.url).resolve('@microcluster/dqlite/database-process');
}
