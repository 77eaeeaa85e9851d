import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { AsyncScopes } from './async-scopes.js';

describe('AsyncScopes', () => {
  it("provides the innermost value until the callback's promise settles", async () => {
    const scopes = new AsyncScopes<string>();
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
    const scopes = new AsyncScopes<string>();
    let left: Promise<string | undefined> | undefined;
    await scopes.run('outer', async () => {
      await scopes.run('inner', async () => {
        left = nextTurn().then(() => scopes.get());
      });
      expect(await left).toBe('outer');
    });
  });

  it('keeps the scope open for pending work if the callback returns no promise', async () => {
    const scopes = new AsyncScopes<string>();
    const { later } = scopes.run('kept', () => ({ later: nextTurn().then(() => scopes.get()) }));
    await nextTurn();
    expect(await later).toBe('kept');
  });
});
