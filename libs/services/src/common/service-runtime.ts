/** Starts the workers of the services when the database opens, and stops them before it closes. */
import { OnDatabaseClose, OnDatabaseOpen, type HookContext } from '@microcluster/nest';
import { addAbortHandler, inRootContext } from '@microcluster/nest/timers';
import { Injectable, type OnModuleDestroy } from '@nestjs/common';
import { ServiceDatabase, shuttingDown } from './service-database.js';
import { forwardAbort } from './signals.js';

/** The time during which the database is open. Its signals abort in this order. */
export interface Session {
  /** Start nothing new. */
  readonly stopping: AbortSignal;
  /** Requests have drained. Finish or interrupt what is running. */
  readonly closing: AbortSignal;
  /** The database is closed, or the time for closing is over. Give up. */
  readonly closed: AbortSignal;
}

/** Works for one session. The database stays open until the promise resolves. It must not reject. */
export type Worker = (session: Session) => Promise<void>;

@Injectable()
export class ServiceRuntime implements OnModuleDestroy {
  private readonly workers: Worker[] = [];
  private readonly finalizers: (() => Promise<void>)[] = [];
  private current:
    | {
        readonly session: Session;
        readonly stopping: AbortController;
        readonly closed: AbortController;
      }
    | undefined;
  private done: Promise<unknown> = Promise.resolve();

  constructor(private readonly database: ServiceDatabase) {}

  /** The current session, unless it is stopping. */
  get session(): Session | undefined {
    return this.current?.session.stopping.aborted === false ? this.current.session : undefined;
  }

  /** Whether a session has started and is not closed yet. */
  get isOpen(): boolean {
    return this.current?.session.closed.aborted === false;
  }

  /** Call this in a constructor. */
  register(worker: Worker): void {
    this.workers.push(worker);
  }

  /** Runs `finalizer` when all workers have ended, while the database is still open. */
  afterWorkers(finalizer: () => Promise<void>): void {
    this.finalizers.push(finalizer);
  }

  @OnDatabaseOpen()
  start({ signal }: HookContext): void {
    const [stopping, closing, closed] = [
      new AbortController(),
      new AbortController(),
      new AbortController(),
    ];
    addAbortHandler(signal, () => {
      stopping.abort(shuttingDown());
      closing.abort(shuttingDown());
    });
    // Some work outlasts the workers, and `stop()` is skipped if a test kills the member.
    addAbortHandler(closed.signal, forwardAbort(closed, this.database.closed));
    const session = { stopping: stopping.signal, closing: closing.signal, closed: closed.signal };
    this.current = { session, stopping, closed };
    this.done = Promise.all(this.workers.map((worker) => inRootContext(() => worker(session))));
  }

  /** This is the first step of a shutdown. Work that started later might use providers that are already destroyed. */
  onModuleDestroy(): void {
    this.current?.stopping.abort(shuttingDown());
  }

  @OnDatabaseClose()
  async stop({ signal }: HookContext): Promise<void> {
    if (this.current === undefined) return;
    const { closed } = this.current;
    forwardAbort(closed, signal);
    await this.done;
    await Promise.all(this.finalizers.map((finalizer) => finalizer()));
    closed.abort(shuttingDown());
  }
}
