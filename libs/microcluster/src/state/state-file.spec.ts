import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { Journal } from './journal.js';
import { jsonFormat, StateFile, type CorruptionPolicy } from './state-file.js';

const entry = { name: 'numbers.json', mode: 0o640 };
const format = jsonFormat(z.array(z.number()));
const fileWith = (onCorrupt: CorruptionPolicy<number[]>) =>
  new StateFile({ entry, format, onCorrupt });

let directory: string;
let file: string;

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'state-file-'));
  file = path.join(directory, entry.name);
});

afterEach(() => rm(directory, { recursive: true }));

describe('StateFile', () => {
  it('writes a value with the declared name and mode, reads it, and removes it', async () => {
    const numbers = fileWith({ action: 'assume', value: [0] });
    await numbers.write(directory, [1, 2]);
    expect(await readFile(file, 'utf8')).toBe('[1,2]');
    expect((await stat(file)).mode & 0o777).toBe(0o640);
    expect(await numbers.read(directory)).toEqual([1, 2]);
    await numbers.remove(directory);
    expect(await numbers.read(directory)).toBeUndefined();
  });

  it.each(['', '[1,', '["one"]'])('applies each corruption policy to %j', async (text) => {
    await writeFile(file, text);
    expect(await fileWith({ action: 'ignore' }).read(directory)).toBeUndefined();
    expect(await fileWith({ action: 'assume', value: [0] }).read(directory)).toEqual([0]);
    await expect(
      fileWith({ action: 'fail', reason: 'it is corrupt' }).read(directory),
    ).rejects.toMatchObject({
      code: 'STATE_FILE_UNREADABLE',
      message: expect.stringContaining(`${file} cannot be read: it is corrupt`),
    });
    expect(await readFile(file, 'utf8')).toBe(text);

    const onDeleted = vi.fn<(error: unknown) => void>();
    expect(await fileWith({ action: 'delete' }).read(directory, onDeleted)).toBeUndefined();
    expect(onDeleted).toHaveBeenCalledOnce();
    expect(await readdir(directory)).toEqual([]);
  });

  it('treats an I/O error as corruption only if the policy says so', async () => {
    await mkdir(file);
    await expect(fileWith({ action: 'ignore' }).read(directory)).rejects.toThrow('EISDIR');
    await expect(fileWith({ action: 'delete' }).read(directory)).rejects.toThrow('EISDIR');
    const lenient = fileWith({ action: 'ignore', includeReadErrors: true });
    expect(await lenient.read(directory)).toBeUndefined();
  });
});

describe('Journal', () => {
  const journal = new Journal({ entry, format, onCorrupt: { action: 'delete' } });

  it('exists exactly while the operation runs', async () => {
    let during: number[] | undefined;
    await journal.run(directory, [1], async () => {
      during = await journal.pending(directory);
    });
    expect(during).toEqual([1]);
    expect(await readdir(directory)).toEqual([]);
  });

  it('keeps a failed operation until a retry completes it', async () => {
    const apply = vi.fn<(intent: number[]) => Promise<void>>().mockRejectedValue(new Error('full'));
    await expect(journal.run(directory, [1], apply)).rejects.toThrow('full');
    await expect(journal.resume(directory, apply)).rejects.toThrow('full');
    apply.mockResolvedValue();
    await journal.resume(directory, apply);
    await journal.resume(directory, apply);
    expect(apply.mock.calls).toEqual([[[1]], [[1]], [[1]]]);
    expect(await readdir(directory)).toEqual([]);
  });
});
