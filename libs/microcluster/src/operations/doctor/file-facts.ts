/** The doctor's facts that the state directory provides without a daemon. */
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { NodeDirectory } from '@microcluster/dqlite/internal';
import { lacksDirectIo, lacksInodes } from '@microcluster/dqlite/internal/file-system';
import { FailedMigrations } from '../../cluster/upgrade/failed-migrations.js';
import { engineFile } from '../../database/engine/recorded-engine.js';
import { findOnTmpfs } from '../../settings/tmpfs.js';
import { exposedKeys } from '../../state/certificates/exposed-keys.js';
import { findInsecurePaths } from '../../state/insecure-paths.js';
import { lostMarkFile } from '../../state/recovery-declaration.js';
import type { Facts, FileSystemFault } from './facts.js';
import { describeCertificate } from './reported-certificate.js';

const PRIVATE_KEYS = ['server.key', 'cluster.key'];
const GROUP_AND_OTHERS = 0o077;

export type FileFacts = Pick<
  Facts,
  | 'stateDir'
  | 'failedUpdates'
  | 'lastNodes'
  | 'lostMark'
  | 'exposedKeys'
  | 'recordedKeys'
  | 'insecurePaths'
  | 'certificates'
>;

export async function readFileFacts({
  stateDir,
  socketPath,
}: {
  readonly stateDir: string;
  readonly socketPath: string;
}): Promise<FileFacts> {
  const [lastNodes, readableKeys, recorded, failedUpdates, insecurePaths] = await Promise.all([
    new NodeDirectory(path.join(stateDir, 'database')).readServers().catch(() => undefined),
    findReadableKeys(stateDir),
    exposedKeys(stateDir).catch(() => []),
    new FailedMigrations(stateDir).release().catch(() => undefined),
    stat(socketPath)
      .catch(() => undefined)
      // The group of a private socket has no control.
      .then((socket) =>
        findInsecurePaths(stateDir, socket && socket.mode & 0o020 ? socket.gid : undefined),
      ),
  ]);
  const describeFile = (name: string) =>
    readFile(path.join(stateDir, `${name}.crt`), 'utf8').then(
      (pem) => [describeCertificate(name, pem)],
      () => [],
    );
  return {
    stateDir,
    failedUpdates,
    lastNodes: [...(lastNodes ?? [])],
    lostMark: await lostMarkFile.read(path.join(stateDir, 'database')).catch(() => undefined),
    exposedKeys: readableKeys,
    recordedKeys: recorded.map(({ name, file }) => ({ name, how: 'file', detail: file })),
    insecurePaths,
    certificates: (await Promise.all(['server', 'cluster'].map(describeFile))).flat(),
  };
}

export async function findFileSystemFault(stateDir: string): Promise<FileSystemFault | undefined> {
  const database = path.join(stateDir, 'database');
  if ([stateDir, database].some(lacksInodes)) return 'INODES_EXHAUSTED';
  if (await findOnTmpfs({ path: stateDir, databasePath: database })) return 'STATE_ON_TMPFS';
  const engine = await engineFile.read(database).catch(() => undefined);
  // The database directory can be a mount point, and is missing or empty before initialization.
  const directory = engine === undefined ? stateDir : database;
  return engine !== 'sqlite' && lacksDirectIo(directory) ? 'DIRECT_IO_UNSUPPORTED' : undefined;
}

async function findReadableKeys(stateDir: string): Promise<string[]> {
  const files = PRIVATE_KEYS.map((name) => path.join(stateDir, name));
  const modes = await Promise.all(files.map((file) => stat(file).catch(() => undefined)));
  return files.filter((_, at) => ((modes[at]?.mode ?? 0) & GROUP_AND_OTHERS) !== 0);
}
