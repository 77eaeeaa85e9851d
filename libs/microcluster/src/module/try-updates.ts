/** Tries the schema updates of an application on a copy of real data, without being a member of the cluster. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { performance } from '@microcluster/dqlite/timers';
import type { Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { MicroclusterClient } from '../client/microcluster-client.js';
import { SchemaGate } from '../cluster/upgrade/schema-gate.js';
import { recordedEngine } from '../database/engine/recorded-engine.js';
import type { AppliedMigrations } from '../database/schema/migrations.js';
import { withCopy } from '../database/migration-dry-run/database-copy.js';
import { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { backUpTo } from '../operations/backup/backup-client.js';
import { backupContents } from '../operations/backup/backup-contents.js';
import { verifyBackup } from '../operations/backup/verify-backup.js';
import { stateDirectoryPath } from '../protocol/operator-input/state-path.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import { withAdjustment } from './adjust-daemon-args.js';

/** The daemon that is made has nothing to tell: what came out is the one thing that is printed. */
const SILENT = { log: () => undefined, warn: () => undefined, error: () => undefined };

/**
 * Makes the application, but starts nothing of it: its providers are there, no hook runs, and nothing listens.
 *
 * @param backup the file with the data. Default: that of the member in the application's state directory
 * @returns what has come out, in one sentence
 * @throws SchemaUpdateError when an update fails; MicroclusterError or MicroclusterClientError when there is no data
 */
export async function tryUpdates(
  module: Type,
  backup: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), 'updates-'));
  try {
    return await tryWithin(directory, module, backup, signal);
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

async function tryWithin(
  directory: string,
  module: Type,
  backup: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  const { app, stateDir } = await makeApplication(module, path.join(directory, 'state'));
  try {
    let file = backup;
    if (file === undefined) {
      file = path.join(directory, 'backup');
      await backUp(stateDir, file, signal);
    }
    const { engine = 'dqlite' } = app.get<ParsedDaemonArgs>(DAEMON_ARGS);
    const recorded =
      stateDir === '' ? undefined : await recordedEngine(path.join(stateDir, 'database'));
    await verifyBackup(file, file, signal);
    const copy = path.join(directory, 'copy');
    await mkdir(copy);
    const name = recorded ?? engine;
    const records = backupContents(file, file, name, signal);
    return await withCopy(copy, name, records, signal, async (sql) => {
      const began = performance.now();
      const applied = await app.get(SchemaGate).applyOn(sql, signal);
      return describe(applied, performance.now() - began);
    });
  } finally {
    await app.close();
  }
}

/** The data of the member in `stateDir`, whether its daemon runs or not. */
async function backUp(stateDir: string, file: string, signal: AbortSignal): Promise<void> {
  if (stateDir === '') throw new TypeError('Missing state directory');
  const directory = stateDirectoryPath(stateDir);
  const client = new MicroclusterClient({ socketPath: path.join(directory, 'control.socket') });
  try {
    await backUpTo(directory, client, file, { timeoutMs: 0, signal });
  } finally {
    await client.close();
  }
}

/** The application with a state directory that is nobody's, and the one that it would have. */
async function makeApplication(
  module: Type,
  scratch: string,
): Promise<{ readonly app: NestFastifyApplication; readonly stateDir: string }> {
  let stateDir = process.env['STATE_DIR'] ?? '';
  const app = await withAdjustment(
    (args) => {
      stateDir = args.stateDir ?? stateDir;
      return { ...args, stateDir: scratch, logger: SILENT };
    },
    () =>
      NestFactory.create<NestFastifyApplication>(module, new MicroclusterAdapter(), {
        abortOnError: false,
        logger: false,
      }),
  );
  return { app, stateDir };
}

function describe({ internal, external }: AppliedMigrations, ms: number): string {
  if (internal.length + external.length === 0) {
    return 'The data has all schema updates of this release';
  }
  const numbers = [...internal.map((number) => `${number} of the framework`), ...external];
  return `The schema updates that are missing can be applied: ${numbers.join(', ')}; on a copy of the data they took ${(ms / 1_000).toFixed(1)} s`;
}
