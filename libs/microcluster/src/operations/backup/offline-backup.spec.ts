/** Offline backups on the embedded engine. */
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SqliteEngine } from '@microcluster/dqlite';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { moveToDqlite } from '../../database/engine/move-to-dqlite.js';
import { engineFile } from '../../database/engine/recorded-engine.js';
import { writeDaemonConfigFile } from '../../state/daemon-config.js';
import { backupContents } from './backup-contents.js';
import { takeOfflineBackup } from './offline-backup.js';

const ADDRESS = '127.0.0.1:1';
const signal = AbortSignal.timeout(120_000);

let stateDir: string;
let database: string;
beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'offline-'));
  database = path.join(stateDir, 'database');
  await mkdir(database);
  const config = { name: 'c1', address: ADDRESS, servers: {} };
  await writeDaemonConfigFile(path.join(stateDir, 'daemon.yaml'), config);
  await engineFile.write(database, 'sqlite');
  const engine = new SqliteEngine({ file: path.join(database, 'embedded.db') });
  await engine.open();
  await engine.run('CREATE TABLE items (id INTEGER PRIMARY KEY)');
  await engine.close();
});
afterEach(() => rm(stateDir, { recursive: true, force: true }));

const backUp = () => takeOfflineBackup(stateDir, backupFile(), '1.0.0', signal);
const backupFile = () => path.join(stateDir, 'backup.mcb');

async function tablesIn(file: string): Promise<string[]> {
  const tables: string[] = [];
  for await (const record of backupContents(file, file, 'sqlite', signal)) {
    if (record.kind === 'object') tables.push(record.name);
  }
  return tables;
}

it('keeps the previous backup if the database file is missing', async () => {
  await backUp();
  expect(await tablesIn(backupFile())).toEqual(['items']);
  const before = await readFile(backupFile());
  await rename(path.join(database, 'embedded.db'), path.join(stateDir, 'elsewhere.db'));
  await expect(backUp()).rejects.toThrow(`${path.join(database, 'embedded.db')} cannot be read`);
  expect(await readFile(backupFile())).toEqual(before);
});

it('backs up the data after an interrupted move to dqlite', async () => {
  await moveToDqlite({ directory: database, address: ADDRESS, signal });
  // The state after a crash just before the new engine was recorded.
  const staging = path.join(database, 'moving-to-dqlite');
  await mkdir(staging);
  await writeFile(path.join(staging, 'complete'), ADDRESS);
  await engineFile.write(database, 'sqlite');
  await backUp();
  expect(await tablesIn(backupFile())).toContain('items');
});
