/** Tests that system errors are identified in any JavaScript realm. */
import { readFile } from 'node:fs/promises';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { isSystemError } from './thrown.js';

it('identifies an error by its code', async () => {
  const error = await readFile('/nonexistent/file').catch((reason: unknown) => reason);
  expect(isSystemError(error, 'ENOENT')).toBe(true);
  expect(isSystemError(error, 'EACCES')).toBe(false);
});

it('identifies an error from another realm, as under Jest', () => {
  const error: unknown = runInNewContext(`Object.assign(new Error('gone'), { code: 'ENOENT' })`);
  expect(error instanceof Error).toBe(false);
  expect(isSystemError(error, 'ENOENT')).toBe(true);
});

it.each([undefined, null, 'ENOENT', { code: 'ENOENT' }, new Error('ENOENT')])(
  'does not treat %j as a system error',
  (error) => {
    expect(isSystemError(error, 'ENOENT')).toBe(false);
  },
);
