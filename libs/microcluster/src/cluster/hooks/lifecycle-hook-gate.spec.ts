/** Who may use the database first, who waits for it, and until when. */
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

/** Runs the start hook of a provider that was injected with nothing. */
function run(name: string, hook: () => unknown): Promise<void> {
  const owner: HookOwner = { name, dependsOn: (other) => other === owner };
  return hooks.run(owner, 'onModuleInit', hook);
}

/** What was answered, after everything that happens by itself. */
function resultOf(query: Promise<boolean>): Promise<unknown> {
  return Promise.race([query.catch((error: unknown) => error), turn('waits')]);
}

/** What a timer that is made here will be answered. */
function timer(): () => Promise<unknown> {
  const admits = AsyncResource.bind(() => hooks.admits());
  return () => resultOf(admits());
}

describe('a start hook', () => {
  it('waits until it is let in, with all that it does at once', async () => {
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

  it('may let the hooks in itself', async () => {
    await run('Founder', async () => {
      const query = hooks.admits();
      await hooks.open();
      await query;
    });
    await turn();
    expect(await resultOf(hooks.admits())).toBe(true);
  });

  it('is named in the log when it takes long', async () => {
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

  it('gives up with its own signal', async () => {
    const timeout = new AbortController();
    let query = Promise.resolve(true);
    await run('Shop', () => (query = hooks.admits(timeout.signal)));
    timeout.abort('too long');
    expect(await resultOf(query)).toBe('too long');
  });

  it('is not let in when another one has failed before it', async () => {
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

describe('everybody else', () => {
  it('never waits, and is admitted when the start hooks are over', async () => {
    expect(await resultOf(hooks.admits())).toBe(true);
    await run('Shop', () => hooks.admits());
    expect(await resultOf(hooks.admits())).toBe(false);
    await hooks.open();
    expect(await resultOf(hooks.admits())).toBe(true);
  });

  it('includes the timers of a start hook that is over', async () => {
    let tick = timer();
    await run('Clock', () => {
      tick = timer();
    });
    await run('Shop', () => hooks.admits());
    await turn();
    expect(await tick()).toBe(false);
  });

  it('includes the timers of a start hook that waits for long: they would pile up', async () => {
    let tick = timer();
    await run('Shop', async () => {
      tick = timer();
      await hooks.admits();
    });
    now += MINUTE;
    expect(await tick()).not.toBe('waits');
  });

  it('comes after the hooks of the cluster, but not after what these have begun', async () => {
    await run('Shop', () => hooks.admits());
    let tick = timer();
    await hooks.runWithPriority(async () => {
      tick = timer();
      expect(await hooks.admits()).toBe(true);
    });
    expect(await tick()).toBe(false);
  });
});
