import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { hasMemberData, isInitialized, requireKeyPair } from './is-initialized.js';

let root: string;
let database: string;
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'is-initialized-'));
  database = path.join(root, 'database');
  await mkdir(database);
});
afterEach(() => rm(root, { recursive: true }));

const write = async (files: Readonly<Record<string, string>>): Promise<void> => {
  for (const [name, text] of Object.entries(files)) await writeFile(path.join(root, name), text);
};

describe('a state directory', () => {
  it.each<[string, Record<string, string>, boolean]>([
    ['no member if it is empty', {}, false],
    ['no member if it has only lock files', { 'database/node.lock': '' }, false],
    ['a member if it has info.yaml', { 'database/info.yaml': '' }, true],
    ['a member if it has an engine file', { 'database/engine': 'sqlite\n' }, true],
  ])('holds %s', async (_what, files, expected) => {
    await write(files);
    expect(await hasMemberData(database)).toBe(expected);
  });

  it.each([
    ['info.yaml', 'metadata1'],
    ['info.yaml', '0000000000000001-0000000000000002'],
    ['engine', 'embedded.db'],
  ])('without %s but with %s is not treated as new', async (missing, present) => {
    await write({ [`database/${present}`]: '' });
    await expect(hasMemberData(database)).rejects.toThrow(
      `${path.join(database, missing)} cannot be read: it is missing although this member has a database; restore it`,
    );
  });

  it('of a member whose database is not mounted is not treated as new', async () => {
    const state = { databasePath: database, truststorePath: path.join(root, 'truststore') };
    await mkdir(state.truststorePath);
    expect(await isInitialized(state)).toBe(false);
    await write({ 'truststore/c1.yaml': '' });
    await expect(isInitialized(state)).rejects.toThrow(
      `${database} cannot be read: it is empty although this machine knows the members`,
    );
    await write({ 'database/info.yaml': '' });
    expect(await isInitialized(state)).toBe(true);
  });

  it.each(['crt', 'key'])(
    'of a member without its server.%s is rejected, naming the file',
    async (suffix) => {
      await write({ 'server.crt': '', 'server.key': '' });
      await rm(path.join(root, `server.${suffix}`));
      await expect(requireKeyPair(root, 'server')).rejects.toThrow(
        `server.${suffix} cannot be read`,
      );
    },
  );
});
