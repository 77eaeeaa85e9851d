import { execFileSync } from 'node:child_process';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { StateDirectory } from '../state/state-directory.js';
import { MicroclusterError } from './microcluster-error.js';
import { withFileHint } from './file-hint.js';
import { findSystemProblem } from './hints.js';

function systemError(code: string, more: object = { path: '/state/server.key' }): Error {
  return Object.assign(new Error(`${code}: refused, open '/state/server.key'`), { code, ...more });
}

describe('withFileHint', () => {
  it.each([
    ['EROFS', 'mount -o remount,rw'],
    ['EACCES', 'chown'],
    ['EPERM', 'chattr'],
    ['ENOSPC', 'delete what is not needed, or enlarge it'],
    ['EDQUOT', 'quota'],
    ['EIO', 'dmesg'],
    ['EMFILE', 'LimitNOFILE'],
    ['ENFILE', 'fs.file-max'],
  ])('appends a hint to %s', (code, hint) => {
    const cause = systemError(code);
    const error = new MicroclusterError(
      'FAILED',
      { reason: `Failed: ${cause.message}` },
      { cause },
    );

    const advised = withFileHint(error);

    expect(advised.message).toContain(`Failed: ${code}: refused, open '/state/server.key'; `);
    expect(advised.message).toContain(hint);
    expect(advised.cause).toBe(error);
  });

  it.each([
    ['that is not about a file', systemError('EACCES', { syscall: 'listen' })],
    ['that needs none', systemError('EEXIST')],
    ['of the framework', new MicroclusterError('NOT_READY', {})],
  ])('adds no hint to an error %s', (_what, error) => {
    expect(withFileHint(error)).toBe(error);
  });

  it('converts a thrown string to an Error', () => {
    expect(withFileHint('no reason').message).toBe('no reason');
  });
});

describe.skipIf(process.getuid?.() !== 0)('a state directory on a read-only file system', () => {
  it('fails to open with the file name and a hint, and is left unchanged', async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'read-only-'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'ro,size=1m,mode=755', 'tmpfs', directory]);
    try {
      const rejection = await StateDirectory.open(directory).catch(withFileHint);

      expect(String(rejection)).toContain(`${path.join(directory, 'node.lock')}`);
      expect(String(rejection)).toContain('its file system is mounted read-only');
      expect(await readdir(directory)).toEqual([]);
    } finally {
      execFileSync('umount', [directory]);
      await rm(directory, { recursive: true });
    }
  });
});

it.each([
  ['EINVAL', '10.0.0.2', 'blackhole route'],
  ['EINVAL', 'fe80::1%lo', 'blackhole route'],
  ['EINVAL', 'fe80::1%missing0', 'names no active network interface'],
  ['ETIMEDOUT', 'fe80::1%missing0', 'names no active network interface'],
  ['EINVAL', 'fe80::1', 'the address is incomplete'],
  ['EACCES', '10.0.0.2', 'prohibits the connection'],
  ['EADDRNOTAVAIL', 'fd00::2', 'no usable address'],
])('explains %s from a connection to %s', (code, address, text) => {
  expect(findSystemProblem('connect-member', { code, address })?.description).toContain(text);
});
