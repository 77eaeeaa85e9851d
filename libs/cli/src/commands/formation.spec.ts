/** `microctl secret generate` and `microctl formation`. */
import { mkdtemp, readFile, rm, stat, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fakeDaemon } from '../daemon.fixture.js';
import { run } from '../program.js';
import { recordingTerminal } from '../terminal.fixture.js';

const SECRET = /^[0-9a-f]{64}\n$/;

async function microctl(...argv: string[]) {
  const terminal = recordingTerminal();
  const code = await run(argv, {}, terminal);
  return { code, ...terminal.printed };
}

async function newFile(): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), 'microctl-secret-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return path.join(directory, 'secret');
}

describe('secret generate', () => {
  it('prints a new secret each time, without a state directory', async () => {
    const first = await microctl('secret', 'generate');
    expect(first).toEqual({ code: 0, out: expect.stringMatching(SECRET), err: '' });
    expect((await microctl('secret', 'generate')).out).not.toBe(first.out);
  });

  it('writes a private file, prints nothing, and never overwrites it', async () => {
    const file = await newFile();
    expect(await microctl('secret', 'generate', file)).toEqual({ code: 0, out: '', err: '' });
    const secret = await readFile(file, 'utf8');
    expect(secret).toMatch(SECRET);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect(await microctl('secret', 'generate', file)).toMatchObject({
      code: 1,
      err: expect.stringContaining('already exists and was not changed'),
    });
    expect(await readFile(file, 'utf8')).toBe(secret);
  });

  it('does not follow a symbolic link', async () => {
    const file = await newFile();
    await symlink(`${file}.target`, file);
    expect((await microctl('secret', 'generate', file)).code).toBe(1);
    await expect(stat(`${file}.target`)).rejects.toThrow('ENOENT');
  });

  it('names a missing directory', async () => {
    const missing = await newFile();
    const { err } = await microctl('secret', 'generate', path.join(missing, 'secret'));
    expect(err).toBe(`Error: There is no directory "${missing}"; create it first\n`);
  });
});

describe('formation reset', () => {
  it('needs --yes without a terminal', async () => {
    const { stateDir, requests } = await fakeDaemon({ metadata: {} });
    const reset = ['--state-dir', stateDir, 'formation', 'reset'];
    expect((await microctl(...reset)).err).toContain('Pass --yes');
    expect(requests).toEqual([]);
    expect((await microctl(...reset, '--yes')).code).toBe(0);
    expect(requests).toEqual([['DELETE', '/core/control/formation', undefined]]);
  });
});
