/** Finds an application's hooks, both decorated methods and functions, and runs them in order. */
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService, MetadataScanner, ModuleRef } from '@nestjs/core';
import { context as tracing, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { providerInstances } from '../../compat/nest/container.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { ActiveProviders } from './active-providers.js';
import { ClusterState } from './cluster-state.js';
import { HOOK_METADATA } from './hook-decorators.js';
import { LIBRARY_HOOK_METADATA } from './hook-metadata.js';
import type { HookContext, HookDetails, HookName } from './lifecycle-hooks.js';
import { LifecycleHookGate } from './lifecycle-hook-gate.js';
import { RunningHooks } from './running-hooks.js';

type Hook = (...args: unknown[]) => void | Promise<void>;
type Owner = 'library' | 'application';

const keepAlive = (): void => undefined;

/** These hooks start work that never ends, so they do not continue the trace of a bootstrap or join. */
const STARTS_BACKGROUND_WORK = new Set<HookName>(['start', 'databaseOpen']);
const SETS_UP_MEMBER = new Set<HookName>(['postBootstrap', 'preJoin', 'postJoin']);

/**
 * Runs cluster hooks: first the methods with the option `library`, then the function in the `hooks` option, and then the
 * other decorated methods in module order.
 */
@Injectable()
export class HookRunner {
  /** Whether a bootstrap or join hook has run in this process, and so may have kept data from the database. @internal */
  hasSharedData = false;

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly modules: ModuleRef,
    private readonly discovery: DiscoveryService,
    private readonly scanner: MetadataScanner,
    private readonly hookGate: LifecycleHookGate,
    private readonly active: ActiveProviders,
    private readonly running: RunningHooks,
  ) {}

  /**
   * Runs every hook of this name, one at a time and each in a new async context that continues only the caller's trace.
   * Stops at the first failure and throws its error.
   *
   * @param context its `signal` aborts when the operation that runs the hook is aborted
   * @param details the hook's arguments after the context
   */
  async run<Name extends HookName>(
    name: Name,
    context: Pick<HookContext, 'signal'>,
    ...details: HookDetails<Name>
  ): Promise<void> {
    const state = this.modules.get(ClusterState);
    // Keep the signal alive until it aborts. A hook may pass it to `AbortSignal.any()`, which refers to it weakly.
    addAbortHandler(context.signal, keepAlive);
    const span = STARTS_BACKGROUND_WORK.has(name) ? undefined : trace.getSpan(tracing.active());
    const inTrace = span && trace.setSpan(ROOT_CONTEXT, span);
    for (const hook of this.hooks(name)) {
      context.signal.throwIfAborted();
      if (SETS_UP_MEMBER.has(name)) this.hasSharedData = true;
      const call = async (): Promise<void> => hook({ signal: context.signal, state }, ...details);
      const run = (): Promise<void> =>
        this.running.track(name, () => this.hookGate.runWithPriority(call));
      await inRootContext(inTrace ? () => tracing.with(inTrace, run) : run);
    }
  }

  /** Whether this member has a hook of this name without the option `library`. @internal */
  hasApplicationHook(name: HookName): boolean {
    return this.hooksOf('application', name).next().done !== true;
  }

  private *hooks(name: HookName): Generator<Hook> {
    if (name === 'restore') yield* this.hooksOf('library', name);
    yield* this.hooksOf('application', name);
  }

  private *hooksOf(owner: Owner, name: HookName): Generator<Hook> {
    // No other member ever runs `postBootstrap`, so a witness that an operator bootstraps must.
    const runsAll = !this.args.witness || name === 'postBootstrap';
    const given: unknown = Reflect.get(this.args.hooks, name);
    if (owner === 'application' && runsAll && typeof given === 'function')
      yield given.bind(this.args.hooks);
    const isActive = this.active.filter();
    for (const instance of providerInstances(this.discovery)) {
      if (runsAll || isActive(instance)) yield* this.decorated(instance, owner, name);
    }
  }

  private *decorated(provider: object, owner: Owner, name: HookName): Generator<Hook> {
    const prototype: unknown = Object.getPrototypeOf(provider);
    if (typeof prototype !== 'object' || prototype === null) {
      return;
    }
    for (const key of this.scanner.getAllMethodNames(prototype)) {
      const method: unknown = Reflect.get(prototype, key);
      if (
        typeof method === 'function' &&
        [Reflect.getMetadata(HOOK_METADATA, method)].flat().includes(name) &&
        (Reflect.getMetadata(LIBRARY_HOOK_METADATA, method) === name) === (owner === 'library')
      ) {
        yield method.bind(provider);
      }
    }
  }
}
