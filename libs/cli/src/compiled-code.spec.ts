import { userInfo } from 'node:os';
import { expect, it, vi } from 'vitest';
import { compiledCodeDirectory } from './compiled-code.js';

it("is in the current account's home, whatever sudo has left in the environment", () => {
  vi.stubEnv('HOME', '/home/somebody');
  vi.stubEnv('TMPDIR', '/tmp');
  try {
    expect(compiledCodeDirectory()).toBe(`${userInfo().homedir}/.cache/node-compile-cache`);
    expect(compiledCodeDirectory()).not.toContain('somebody');
  } finally {
    vi.unstubAllEnvs();
  }
});
