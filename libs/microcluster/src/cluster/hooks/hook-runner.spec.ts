/** Hooks as functions and as decorated provider methods: order, arguments, failures and types. */
import { Inject, Injectable, Module, type ModuleMetadata } from '@nestjs/common';
import { DiscoveryModule } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { describe, expect, it } from 'vitest';
import { parseDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { ActiveProviders } from './active-providers.js';
import { ClusterState } from './cluster-state.js';
import { OnDatabaseOpen, OnNewMember, OnPreInit, OnStart } from './hook-decorators.js';
import { HookRunner } from './hook-runner.js';
import type { HookContext, InitConfig, LifecycleHooks } from './lifecycle-hooks.js';
import { LifecycleHookGate } from './lifecycle-hook-gate.js';
import { RunningHooks } from './running-hooks.js';

const context = { signal: new AbortController().signal };
const state: ClusterState = Object.create(ClusterState.prototype);
const CALLS = Symbol('calls');

@Injectable()
class Steps {
  constructor(@Inject(CALLS) readonly calls: string[]) {}

  @OnStart()
  async first({ signal, state: given }: HookContext): Promise<void> {
    await Promise.resolve();
    this.calls.push(`first ${signal.aborted} ${given === state}`);
  }

  @OnStart()
  @OnDatabaseOpen()
  second(): void {
    this.calls.push('second');
  }

  @OnPreInit()
  prepare(_context: HookContext, init: { bootstrap: boolean; config: InitConfig }): void {
    this.calls.push(`prepare ${init.bootstrap} ${init.config['a']}`);
  }
}

@Injectable()
class MoreSteps extends Steps {
  @OnNewMember()
  greet(_context: HookContext, member: TrustedMember): void {
    this.calls.push(`hello ${member.name}`);
  }
}

async function runner(hooks: LifecycleHooks, metadata: ModuleMetadata) {
  const calls: string[] = [];
  const args = parseDaemonArgs({ stateDir: '/nowhere', version: '1', hooks }, {});
  class Application {}
  Module({
    ...metadata,
    providers: [{ provide: CALLS, useValue: calls }, ...(metadata.providers ?? [])],
  })(Application);
  const module = await Test.createTestingModule({
    imports: [DiscoveryModule, Application],
    providers: [
      HookRunner,
      ActiveProviders,
      RunningHooks,
      { provide: DAEMON_ARGS, useValue: args },
      { provide: ClusterState, useValue: state },
      { provide: LifecycleHookGate, useValue: new LifecycleHookGate({ warn: () => undefined }) },
    ],
  }).compile();
  return { calls, hooks: module.get(HookRunner) };
}

describe('hooks', () => {
  it('run the function first, then the decorated methods, one at a time and in order', async () => {
    const order: string[] = [];
    const { calls, hooks } = await runner(
      { start: () => void order.push('function') },
      { providers: [Steps] },
    );
    await hooks.run('start', context);
    expect([...order, ...calls]).toEqual(['function', 'first false true', 'second']);
  });

  it('receive their arguments, and run only for their own event', async () => {
    const { calls, hooks } = await runner({}, { providers: [Steps] });
    await hooks.run('preInit', context, { bootstrap: true, config: { a: 'b' } });
    await hooks.run('postBootstrap', context, {});
    expect(calls).toEqual(['prepare true b']);
  });

  it('can share a method', async () => {
    const { calls, hooks } = await runner({}, { providers: [Steps] });
    await hooks.run('databaseOpen', context);
    expect(calls).toEqual(['second']);
  });

  it('are inherited', async () => {
    const { calls, hooks } = await runner({}, { providers: [MoreSteps] });
    const member = { name: 'c2', address: '127.0.0.1:1', certificate: '' };
    await hooks.run('newMember', context, member);
    await hooks.run('start', context);
    expect(calls).toEqual(['hello c2', 'first false true', 'second']);
  });

  it('run once for a provider that has several tokens', async () => {
    const { calls, hooks } = await runner(
      {},
      { providers: [Steps, { provide: 'alias', useExisting: Steps }] },
    );
    await hooks.run('start', context);
    expect(calls).toEqual(['first false true', 'second']);
  });

  it('stop at the first failure, and throw its error', async () => {
    const failure = new Error('not today');
    const { calls, hooks } = await runner(
      { start: () => Promise.reject(failure) },
      { providers: [Steps] },
    );
    await expect(hooks.run('start', context)).rejects.toBe(failure);
    expect(calls).toEqual([]);
  });

  it('are optional', async () => {
    const { hooks } = await runner({}, {});
    await expect(hooks.run('preRemove', context, { force: false })).resolves.toBeUndefined();
  });
});
