/** The secret file in the forms that editors and secret stores produce, and the errors that never quote it. */
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readSecretFile } from './secret-file.js';

const SECRET = '0123456789abcdef'.repeat(4);
const NEXT = 'fedcba9876543210'.repeat(4);

let directory: string;
let file: string;

beforeAll(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'secret-file-'));
  file = path.join(directory, 'secret');
});

afterAll(() => rm(directory, { recursive: true, force: true }));

async function secretsIn(content: string | Buffer): Promise<string[]> {
  await writeFile(file, content);
  return (await readSecretFile(file)).secrets.map((secret) => secret.export().toString('hex'));
}

describe('the secret file', () => {
  it.each([
    ['no final newline', SECRET],
    ['a BOM and CRLF', `\uFEFF${SECRET}\r\n`],
    ['upper case', `${SECRET.toUpperCase()}\n`],
    ['blanks and empty lines', `\n \t${SECRET}\u00A0 \n\n`],
    ['a comment', `# production\r${SECRET}\r`],
    ['UTF-16', Buffer.from(`\uFEFF${SECRET}\r\n`, 'utf16le')],
    ['the same secret twice', `${SECRET}\n${SECRET.toUpperCase()}\n`],
  ])('may have %s', async (_, content) => {
    expect(await secretsIn(content)).toEqual([SECRET]);
  });

  it('holds two secrets during a rotation', async () => {
    expect(await secretsIn(`${SECRET}\n${NEXT}\n`)).toEqual([SECRET, NEXT]);
  });

  it.each([
    ['\n', 'is empty'],
    [SECRET.slice(1), 'must have 64 hexadecimal digits on line 1'],
    [`${SECRET}\n"${NEXT}"`, 'must have 64 hexadecimal digits on line 2'],
    [`${SECRET}${NEXT}`, 'must have 64 hexadecimal digits on line 1'],
    [`${SECRET}\n${NEXT}\n${'1'.repeat(64)}`, 'has 3 secrets'],
    [`${SECRET}\n`.repeat(100), 'is too large'],
  ])('is rejected without being quoted (%#)', async (content, message) => {
    const error: unknown = await secretsIn(content).catch((failure: unknown) => failure);
    expect(inspect(error)).toContain(`"${file}" ${message}`);
    expect(inspect(error)).not.toMatch(/[0-9a-f]{16}/);
  });

  it('must exist, and be a regular file', async () => {
    await expect(readSecretFile(`${file}.missing`)).rejects.toThrow('microctl secret generate');
    await expect(readSecretFile(directory)).rejects.toThrow('is not a regular file');
  });

  it('does not show its secret when the result is logged', async () => {
    await writeFile(file, SECRET);
    const result = await readSecretFile(file);
    expect(inspect(result, { depth: 9 }) + JSON.stringify(result)).not.toMatch(/01 ?23 ?45/);
  });

  it.each([
    [0o640, false],
    [0o644, true],
  ])('with mode %i is readable by everyone: %s', async (mode, isWorldReadable) => {
    await writeFile(file, SECRET);
    await chmod(file, mode);
    expect(await readSecretFile(file)).toMatchObject({ isWorldReadable });
  });
});
