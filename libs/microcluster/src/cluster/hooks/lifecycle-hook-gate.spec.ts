/** Which callers may use the database first, which wait for it, and for how long. */
import { AsyncResource } from 'node:async_hooks';
import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { HookOwner } from '../../compat/nest/lifecycle-hooks.js';
import { LifecycleHookGate } from './lifecycle-hook-gate.js';

const MINUTE = 60_000;
let now: number;
let hooks: LifecycleHookGate;

beforeEach(() => {
  now = 0;
  hooks = new LifecycleHookGate({ warn: () => undefined }, () => now);
});

afterEach(() => {
  vi.useRealTimers();
});

/** Runs the lifecycle hook of a provider without dependencies. */
function run(name: string, hook: () => unknown): Promise<void> {
  const owner: HookOwner = { name, dependsOn: (other) => other === owner };
  return hooks.run(owner, 'onModuleInit', hook);
}

/** The result or error of `query`, or `'waits'` if it is still pending on the next turn of the event loop. */
function resultOf(query: Promise<boolean>): Promise<unknown> {
  return Promise.race([query.catch((error: unknown) => error), turn('waits')]);
}

/** Simulates a timer created in the current context. The returned function runs one tick that queries. */
function timer(): () => Promise<unknown> {
  const admits = AsyncResource.bind(() => hooks.admits());
  return () => resultOf(admits());
}

describe('a lifecycle hook', () => {
  it('waits until the gate opens, together with its concurrent queries', async () => {
    let tick = timer();
    await run('Shop', async () => {
      tick = timer();
      await hooks.admits();
    });
    now += 1_000;
    expect(await tick()).toBe('waits');
    expect(hooks.isHoldingRequests).toBe(false);
    await hooks.open();
    expect(await tick()).toBe(true);
    expect(hooks.isHoldingRequests).toBe(false);
  });

  it('can open the gate itself', async () => {
    await run('Bootstrapper', async () => {
      const query = hooks.admits();
      await hooks.open();
      await query;
    });
    await turn();
    expect(await resultOf(hooks.admits())).toBe(true);
  });

  it('is named in the log if it is slow', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const warn = vi.fn<(event: unknown) => void>();
    hooks = new LifecycleHookGate({ warn });
    let end = () => undefined;
    await run('Import', async () => {
      await hooks.admits();
      await new Promise<void>((resolve) => {
        end = () => void resolve();
      });
    });
    const finished = hooks.open();
    await turn();
    vi.advanceTimersByTime(MINUTE);
    expect(warn.mock.calls).toEqual([
      [{ event: 'start-hooks-slow', hooks: ['onModuleInit of Import'] }],
    ]);
    end();
    await finished;
  });

  it('stops waiting when its own signal aborts', async () => {
    const timeout = new AbortController();
    let query = Promise.resolve(true);
    await run('Shop', () => (query = hooks.admits(timeout.signal)));
    timeout.abort('too long');
    expect(await resultOf(query)).toBe('too long');
  });

  it('does not resume if an earlier hook has failed', async () => {
    const order: string[] = [];
    const begin = (name: string, error?: Error) =>
      run(name, async () => {
        await hooks.admits();
        order.push(name);
        if (error !== undefined) throw error;
      });
    await begin('Roles', new Error('no roles'));
    await begin('Users');
    await expect(hooks.open()).rejects.toThrow('Failed to run onModuleInit of Roles: no roles');
    expect(order).toEqual(['Roles']);
    expect(hooks.failed.reason).toMatchObject({ message: expect.stringContaining('Roles') });
    expect(hooks.isHoldingRequests).toBe(true);
  });

  it('does not fail when the daemon stops', async () => {
    await run('Shop', () => hooks.admits());
    hooks.stop(new Error('stopped'));
    await turn();
    expect(hooks.failed.aborted).toBe(false);
  });
});

describe('any other caller', () => {
  it('never waits, and is admitted once the lifecycle hooks have finished', async () => {
    expect(await resultOf(hooks.admits())).toBe(true);
    await run('Shop', () => hooks.admits());
    expect(await resultOf(hooks.admits())).toBe(false);
    await hooks.open();
    expect(await resultOf(hooks.admits())).toBe(true);
  });

  it('includes the timers of a finished lifecycle hook', async () => {
    let tick = timer();
    await run('Clock', () => {
      tick = timer();
    });
    await run('Shop', () => hooks.admits());
    await turn();
    expect(await tick()).toBe(false);
  });

  it('includes the timers of a hook that has waited for a long time, which would pile up', async () => {
    let tick = timer();
    await run('Shop', async () => {
      tick = timer();
      await hooks.admits();
    });
    now += MINUTE;
    expect(await tick()).not.toBe('waits');
  });

  it('comes after a cluster hook, whose leftover work has no priority', async () => {
    await run('Shop', () => hooks.admits());
    let tick = timer();
    await hooks.runWithPriority(async () => {
      tick = timer();
      expect(await hooks.admits()).toBe(true);
    });
    expect(await tick()).toBe(false);
  });
});
