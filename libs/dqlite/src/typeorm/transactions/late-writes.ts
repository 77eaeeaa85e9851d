/**
 * Keeps an unawaited function from committing its later writes after its earlier ones were rolled back.
 *
 * The asynchronous context does not identify functions, so the unit is a _task_: one call of a transaction's callback,
 * of a subscriber, or of a timer or an I/O callback, with all of its promise continuations. After a rollback has undone
 * a write of a task, the task's further writes are rejected. A timer inherits the context of the callback that set it,
 * so an async hook gives each of its calls a new task.
 *
 * A shared queue or a loop can inherit a task too, so a task is exempt if its callback has evidently awaited its writes.
 * A _step_ is one statement, or one operation such as `save()`. From the first write on, the steps must not overlap, and
 * the next step or the end of the callback must follow each in the same turn of the event loop. A transaction's callback
 * must also be in the chain of functions that await each write.
 */
import {
  AsyncLocalStorage,
  AsyncResource,
  createHook,
  executionAsyncResource,
} from 'node:async_hooks';
import { DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import { AsyncScopes } from '../async-scopes.js';
import {
  type AwaitChain,
  awaitWithMarker,
  captureAwaitChain,
  reachesMarker,
} from '../../compat/node/await-chains.js';
import type { SqlEngine } from '../../engine/engine.js';

/** The part of a `TransactionLevel` that tasks need. */
interface Level {
  readonly effective: Level;
  readonly hasEnded: boolean;
  readonly isUndone: boolean;
  isWithin(other: Level | undefined): boolean;
}

interface Task {
  readonly scope: {
    readonly runner: { readonly driver: object };
    readonly level: Level | undefined;
    readonly isSubscriber?: boolean;
  };
  /** The task that has set the timer. It may be awaiting the timer's writes, so they count as its own. */
  readonly origin?: Task;
  writes: number;
  /** The functions that were waiting for each step that has written. */
  readonly chains: AwaitChain[];
  /** Set at the end of a callback whose steps were regular, and reset by a later write. */
  mayBeExempt?: boolean;
  runningSteps: number;
  /** The turn in which the latest step ended. */
  lastTurn?: number;
  /** Whether steps have overlapped or paused since the first write. */
  isIrregular?: boolean;
  /** On the clock of `performance.now()`. Set by the first rejection. */
  rejectsUntil?: number;
}

/** A task with more writes is not exempt, which limits the memory of a long transaction. */
const MAX_CHAINS = 32;

/** The caller's tasks: one for each enclosing transaction that is open, or whose rollback still rejects writes. */
const tasks = new AsyncLocalStorage<readonly Task[]>();
const currentTasks = (): readonly Task[] => tasks.getStore() ?? [];

/** The tasks whose steps enclose the caller. */
const steps = new AsyncScopes<Task>();
/** Counts the callbacks of the event loop while the hook is enabled. */
let turn = 0;

/**
 * Calls a transaction's callback or a subscriber as a task.
 *
 * @param otherResults the promises that `fn` has delivered without returning them
 */
export function runAsTask<T>(
  scope: Task['scope'],
  fn: () => T,
  otherResults = (): unknown[] => [],
): T {
  if (scope.level === undefined) return fn();
  const outer = currentTasks().filter((task) => isOpen(task) || rejectsWrites(task));
  const task: Task = { scope, writes: 0, runningSteps: 0, chains: [] };
  const returned = tasks.run([...outer, task], fn);
  const result = returned instanceof Promise ? (awaitWithMarker(returned) as T) : returned;
  const results = [result, ...otherResults()].filter((it) => it instanceof Promise);
  const end = (): void => {
    task.mayBeExempt = !task.isIrregular && task.runningSteps === 0 && task.lastTurn === turn;
  };
  if (results.length > 0) void Promise.allSettled(results).then(end);
  return result;
}

/** Runs `operation` as one step of the caller's innermost task, however many statements and waits it contains. */
export function runAsStep<T>(driver: object, operation: () => Promise<T>): Promise<T> {
  const task = currentTasks().findLast((it) => it.scope.runner.driver === driver && isOpen(it));
  if (task === undefined || steps.get() === task) return operation();
  task.isIrregular ||= task.writes > 0 && task.lastTurn !== turn;
  const { writes } = task;
  const result = steps.run(task, operation);
  task.runningSteps += 1;
  return result.finally(() => {
    task.runningSteps -= 1;
    task.isIrregular ||=
      task.writes > 0 && (task.runningSteps > 0 || task.chains.length >= MAX_CHAINS);
    task.lastTurn = turn;
    // The promises of a subscriber have several consumers, so its chains never reach the marker.
    if (task.writes > writes && !task.isIrregular && !task.scope.isSubscriber)
      task.chains.push(captureAwaitChain());
  });
}

/**
 * Records a write of the caller.
 *
 * @param level where the write runs, if in a transaction
 * @throws DqliteError `STATEMENT_REFUSED` if a rollback has undone an earlier write. The rejections end after one timeout
 * of a statement, because a loop that a callback has started belongs to the callback's task, and must recover.
 */
export function admitWrite(driver: { readonly engine: SqlEngine }, level: Level | undefined): void {
  for (const task of currentTasks()) {
    if (task.scope.runner.driver !== driver) continue;
    if (rejectsWrites(task)) {
      task.rejectsUntil ??= performance.now() + driver.engine.deadlineMs;
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A write',
        reason:
          'the transaction that started this code did not await it, and has been rolled back with its earlier writes. Await the code in the transaction, or start independent work with setImmediate()',
      });
    }
    if (level?.isWithin(task.scope.level?.effective) !== true) continue;
    task.writes += 1;
    task.mayBeExempt = false;
    if (task.origin)
      Object.assign(task.origin, { writes: 1, isIrregular: true, mayBeExempt: false });
  }
}

function isOpen({ scope }: Task): boolean {
  return scope.level?.effective.hasEnded === false;
}

function rejectsWrites({ scope, writes, mayBeExempt, chains, rejectsUntil }: Task): boolean {
  if (writes === 0 || scope.level?.effective.isUndone !== true) return false;
  if (mayBeExempt && chains.every(reachesMarker)) return false;
  return rejectsUntil === undefined || performance.now() < rejectsUntil;
}

/** Does not track promises, which would slow down every `await` of the process. */
const hook = createHook({
  trackPromises: false,
  before(): void {
    // A library such as p-limit uses an AsyncResource to continue its caller. Promises arrive if another hook tracks them.
    const resource = executionAsyncResource();
    if (resource instanceof AsyncResource || resource instanceof Promise) return;
    turn += 1;
    const inherited = currentTasks();
    if (inherited.length === 0) return;
    tasks.enterWith(
      inherited.filter(isOpen).map((task) => ({
        scope: task.scope,
        origin: task.origin ?? task,
        writes: 0,
        runningSteps: 0,
        chains: [],
      })),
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
