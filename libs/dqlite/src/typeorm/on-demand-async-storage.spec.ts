import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { PassingScopes } from './on-demand-async-storage.js';

describe('PassingScopes', () => {
  it('carries the innermost value until the promise of the function has settled', async () => {
    const scopes = new PassingScopes<string>();
    await scopes.run('outer', async () => {
      await nextTurn();
      await expect(
        scopes.run('inner', async () => {
          await nextTurn();
          expect(scopes.get()).toBe('inner');
          throw new Error('as it may');
        }),
      ).rejects.toThrow('as it may');
      expect(scopes.get()).toBe('outer');
      scopes.outside(() => {
        expect(scopes.get()).toBeUndefined();
      });
    });
    expect(scopes.get()).toBeUndefined();
  });

  it('leaves work that nobody has awaited to the scope around', async () => {
    const scopes = new PassingScopes<string>();
    let left: Promise<string | undefined> | undefined;
    await scopes.run('outer', async () => {
      await scopes.run('inner', async () => {
        left = nextTurn().then(() => scopes.get());
      });
      expect(await left).toBe('outer');
    });
  });

  it('turns its storage off with the last scope, and on again with the next', async () => {
    const turnedOff = vi.spyOn(AsyncLocalStorage.prototype, 'disable');
    const scopes = new PassingScopes<string>();
    const long = scopes.run('long', () => nextTurn().then(nextTurn));
    await scopes.run('short', () => Promise.resolve());
    expect(turnedOff).not.toHaveBeenCalled();
    await long;
    expect(turnedOff).toHaveBeenCalledOnce();
    expect(await scopes.run('next', () => nextTurn().then(() => scopes.get()))).toBe('next');
    expect(turnedOff).toHaveBeenCalledTimes(2);
    turnedOff.mockRestore();
  });

  it('keeps what is no promise open for what it has begun', async () => {
    const scopes = new PassingScopes<string>();
    const { later } = scopes.run('kept', () => ({ later: nextTurn().then(() => scopes.get()) }));
    await nextTurn();
    expect(await later).toBe('kept');
  });
});
