/**
 * Keeps an unawaited function from committing its later writes after its earlier ones were rolled back.
 *
 * The asynchronous context does not identify functions, so the unit is a _task_: one call of a transaction's callback,
 * of a subscriber, or of a timer or an I/O callback, with all of its promise continuations. After a rollback has undone
 * a write of a task, the task's further writes are rejected. A timer inherits the context of the callback that set it,
 * so an async hook gives each of its calls a new task.
 */
import {
  AsyncLocalStorage,
  AsyncResource,
  createHook,
  executionAsyncResource,
} from 'node:async_hooks';
import { DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';

/** The part of a `TransactionLevel` that tasks need. */
interface Level {
  readonly effective: Level;
  readonly hasEnded: boolean;
  readonly isUndone: boolean;
  isWithin(other: Level | undefined): boolean;
}

interface Task {
  readonly scope: { readonly level: Level | undefined };
  /** The task that has set the timer. It may be awaiting the timer's writes, so they count as its own. */
  readonly origin?: Task;
  hasWritten: boolean;
  /** On the clock of `performance.now()`. Set by the first rejection. */
  rejectsUntil?: number;
}

/** The caller's tasks: one for each enclosing transaction that is open, or whose rollback still rejects writes. */
const tasks = new AsyncLocalStorage<readonly Task[]>();
const currentTasks = (): readonly Task[] => tasks.getStore() ?? [];

/** Calls a transaction's callback or a subscriber as a task. */
export function runAsTask<T>(scope: Task['scope'], fn: () => T): T {
  if (scope.level === undefined) return fn();
  const outer = currentTasks().filter((task) => isOpen(task) || rejectsWrites(task));
  return tasks.run([...outer, { scope, hasWritten: false }], fn);
}

/**
 * Records a write of the caller.
 *
 * @param level where the write runs, if in a transaction
 * @param periodMs how long a task's writes are rejected, from the first rejection on. A loop that a callback has started
 * belongs to the callback's task, and must recover.
 * @throws DqliteError `STATEMENT_REFUSED` if a rollback has undone an earlier write
 */
export function admitWrite(level: Level | undefined, periodMs: number): void {
  for (const task of currentTasks()) {
    if (rejectsWrites(task)) {
      task.rejectsUntil ??= performance.now() + periodMs;
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A write',
        reason:
          'the transaction that started this code did not await it, and has been rolled back with its earlier writes. Await the code in the transaction, or start independent work with setImmediate()',
      });
    }
    if (level?.isWithin(task.scope.level?.effective) !== true) continue;
    task.hasWritten = true;
    if (task.origin) task.origin.hasWritten = true;
  }
}

function isOpen({ scope }: Task): boolean {
  return scope.level?.effective.hasEnded === false;
}

function rejectsWrites({ scope, hasWritten, rejectsUntil }: Task): boolean {
  if (!hasWritten || scope.level?.effective.isUndone !== true) return false;
  return rejectsUntil === undefined || performance.now() < rejectsUntil;
}

/** Does not track promises, which would slow down every `await` of the process. */
const hook = createHook({
  trackPromises: false,
  before(): void {
    const inherited = currentTasks();
    if (inherited.length === 0) return;
    // A library such as p-limit uses an AsyncResource to continue its caller. Promises arrive if another hook tracks them.
    const resource = executionAsyncResource();
    if (resource instanceof AsyncResource || resource instanceof Promise) return;
    tasks.enterWith(
      inherited
        .filter(isOpen)
        .map((task) => ({ scope: task.scope, origin: task.origin ?? task, hasWritten: false })),
    );
  },
});

let hookUsers = 0;
const undoneLevels = new FinalizationRegistry<void>(releaseHook);

/** Tells timers from their callers until {@link releaseHook} is called. */
export function retainHook(): void {
  if (hookUsers++ === 0) hook.enable();
}

export function releaseHook(): void {
  if (--hookUsers === 0) hook.disable();
}

/** A timer can fire at any time after a rollback, for as long as its context refers to the level. */
export function retainHookWhileReachable(level: Level): void {
  retainHook();
  undoneLevels.register(level);
}
