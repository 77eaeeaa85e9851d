import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import { OnDemandAsyncStorage } from './on-demand-async-storage.js';

describe('OnDemandAsyncStorage', () => {
  it("provides the innermost value until the callback's promise settles", async () => {
    const scopes = new OnDemandAsyncStorage<string>();
    await scopes.run('outer', async () => {
      await nextTurn();
      await expect(
        scopes.run('inner', async () => {
          await nextTurn();
          expect(scopes.get()).toBe('inner');
          throw new Error('inner failure');
        }),
      ).rejects.toThrow('inner failure');
      expect(scopes.get()).toBe('outer');
      scopes.outside(() => {
        expect(scopes.get()).toBeUndefined();
      });
    });
    expect(scopes.get()).toBeUndefined();
  });

  it('gives unawaited work the value of the outer scope', async () => {
    const scopes = new OnDemandAsyncStorage<string>();
    let left: Promise<string | undefined> | undefined;
    await scopes.run('outer', async () => {
      await scopes.run('inner', async () => {
        left = nextTurn().then(() => scopes.get());
      });
      expect(await left).toBe('outer');
    });
  });

  it('disables its storage when the last scope ends, and enables it for the next', async () => {
    const scopes = new OnDemandAsyncStorage<string>();
    const turnedOff = vi.spyOn(AsyncLocalStorage.prototype, 'disable');
    const long = scopes.run('long', () => nextTurn().then(nextTurn));
    await scopes.run('short', () => Promise.resolve());
    expect(turnedOff).not.toHaveBeenCalled();
    await long;
    expect(turnedOff).toHaveBeenCalledOnce();
    expect(await scopes.run('next', () => nextTurn().then(() => scopes.get()))).toBe('next');
    expect(turnedOff).toHaveBeenCalledTimes(2);
    turnedOff.mockRestore();
  });

  it('keeps the scope open for pending work if the callback returns no promise', async () => {
    const scopes = new OnDemandAsyncStorage<string>();
    const { later } = scopes.run('kept', () => ({ later: nextTurn().then(() => scopes.get()) }));
    await nextTurn();
    expect(await later).toBe('kept');
  });

  it('stays enabled until the listed work of such a callback has settled', async () => {
    const scopes = new OnDemandAsyncStorage<string>();
    const disable = vi.spyOn(Reflect.get(scopes, 'storage'), 'disable');
    const work: Promise<unknown>[] = [];
    scopes.run(
      'kept',
      () => work.push(nextTurn().then(() => scopes.get())),
      () => work,
    );
    expect(await work[0]).toBe('kept');
    await nextTurn();
    expect(disable).toHaveBeenCalledOnce();
  });

  it('disables its storage once the work of such a callback is garbage-collected', async () => {
    setFlagsFromString('--expose_gc');
    const collectGarbage: () => void = runInNewContext('gc');
    const scopes = new OnDemandAsyncStorage<string>();
    const disable = vi.spyOn(Reflect.get(scopes, 'storage'), 'disable');
    let seen: string | undefined;
    const work = async (): Promise<void> => {
      await nextTurn();
      collectGarbage();
      await nextTurn();
      seen = scopes.get();
    };
    scopes.run('kept', () => void work());
    await expect
      .poll(() => {
        collectGarbage();
        return disable.mock.calls;
      })
      .toHaveLength(1);
    expect(seen).toBe('kept');
  });
});
