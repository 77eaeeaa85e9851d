/** Runs an application's pending migrations on a copy of real data, without joining the cluster. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { SqlEngine, SqlResult } from '@microcluster/dqlite';
import type { Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { z } from 'zod';
import { MicroclusterClient } from '../client/microcluster-client.js';
import { UpgradeCoordinator } from '../cluster/upgrade/upgrade-coordinator.js';
import type { UpgradeDryRunResult } from '../cluster/upgrade/upgrade-dry-run.js';
import { engineFile } from '../database/engine/recorded-engine.js';
import { hasApplied } from '../database/migrations/apply/migrations.js';
import {
  readClusterLimits,
  type ClusterLimits,
} from '../database/migrations/dry-run/cluster-limits.js';
import { withCopy } from '../database/migrations/dry-run/database-copy.js';
import {
  DryRunProgress,
  type DryRunStatus,
} from '../database/migrations/dry-run/dry-run-progress.js';
import { isClientError } from '../errors/client-error.js';
import { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { backUpTo } from '../operations/backup/backup-client.js';
import { backupContents } from '../operations/backup/backup-contents.js';
import { verifyBackup } from '../operations/backup/verify-backup.js';
import { DRY_RUN_JSON_VARIABLE, type DryRunReport } from '../protocol/installer.js';
import { stateDirectoryPath } from '../protocol/operator-input/state-path.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import { withAdjustment, type DaemonArgsAdjustment } from './adjust-daemon-args.js';

/** A dry run prints only its progress and its result, so the daemon's log is discarded. */
const SILENT = { log: () => undefined, warn: () => undefined, error: () => undefined };
const UNCHECKED =
  "the cluster's memory and disk space were not checked, because no member in the state directory has responded";
const MEMORY_UNCHECKED =
  "the cluster's memory was not checked, because a majority of the voters has not reported it";
const rowsSchema = z.object({
  Results: z.array(
    z.object({ rows: z.array(z.array(z.union([z.string(), z.number()]))).nullish() }),
  ),
});

/**
 * Creates the application without starting it. Its providers exist, but no hook runs and no listener opens.
 *
 * @param adjust applies the daemon's flags
 * @param backup the backup file to use. Default: a new backup of the member in the application's state directory.
 * @param report receives a line for each step, and for its progress
 * @returns the result, on a second line the kind of upgrade, and then the data that it deletes
 * @throws SchemaUpdateError if a migration fails
 * @throws MicroclusterError or MicroclusterClientError if the data cannot be read
 */
export async function tryUpdates(
  module: Type,
  adjust: DaemonArgsAdjustment,
  backup: string | undefined,
  signal: AbortSignal,
  report: (line: string) => void,
): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), 'updates-'));
  const progress = new DryRunProgress((status) => report(describeStatus(status)));
  try {
    progress.begin('Starting the dry run');
    return await dryRunIn(directory, module, adjust, backup, progress, signal);
  } finally {
    progress.stop();
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

async function dryRunIn(
  directory: string,
  module: Type,
  adjust: DaemonArgsAdjustment,
  backup: string | undefined,
  progress: DryRunProgress,
  signal: AbortSignal,
): Promise<string> {
  const { app, stateDir } = await createApplication(module, adjust, path.join(directory, 'state'));
  try {
    let file = backup;
    if (file === undefined) {
      file = path.join(directory, 'backup');
      progress.begin('Backing up the member');
      await backUp(stateDir, file, signal);
    }
    const { engine = 'dqlite' } = app.get<ParsedDaemonArgs>(DAEMON_ARGS);
    const recorded =
      stateDir === '' ? undefined : await engineFile.read(path.join(stateDir, 'database'));
    progress.begin('Verifying the backup');
    await verifyBackup(file, file, signal);
    const copy = path.join(directory, 'copy');
    await mkdir(copy);
    const name = recorded ?? engine;
    const records = progress.copying(backupContents(file, file, name, signal));
    const limits = name === 'dqlite' ? await limitsOf(stateDir, signal) : undefined;
    const tryOn = (sql: SqlEngine) => app.get(UpgradeCoordinator).tryOn(sql, progress, signal);
    const dryRun = await withCopy(copy, name, records, signal, tryOn, limits);
    const warnings = name === 'dqlite' && hasApplied(dryRun.applied) ? uncheckedIn(limits) : [];
    for (const warning of warnings) progress.begin(`Warning: ${warning}`);
    if (process.env[DRY_RUN_JSON_VARIABLE]) return JSON.stringify(reportOf(dryRun, warnings));
    return [summarize(dryRun), ...describeKind(dryRun), ...describeDeletions(dryRun)].join('\n');
  } finally {
    await app.close();
  }
}

/** Backs up the member in `stateDir`, whether or not its daemon is running. */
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

/** Asks the member in `stateDir`, because this process has another cgroup. `undefined` unless that member is serving. */
async function limitsOf(stateDir: string, signal: AbortSignal): Promise<ClusterLimits | undefined> {
  if (stateDir === '') return undefined;
  const directory = stateDirectoryPath(stateDir);
  const client = new MicroclusterClient({ socketPath: path.join(directory, 'control.socket') });
  const run = async (query: string): Promise<SqlResult> => {
    const request = { signal, body: { query }, query: { read_only: '1' } };
    const reply = await client.request('POST', '/core/internal/sql', request);
    const rows = rowsSchema.parse(reply).Results[0]?.rows ?? [];
    return { columns: [], rows, rowsAffected: 0, lastInsertId: 0 };
  };
  try {
    return await readClusterLimits({ run }, directory, { signal });
  } catch (error) {
    signal.throwIfAborted();
    if (isClientError(error)) return undefined;
    throw error;
  } finally {
    await client.close();
  }
}

/** Creates the application with a scratch state directory. Also returns the directory that it would normally use. */
async function createApplication(
  module: Type,
  adjust: DaemonArgsAdjustment,
  scratch: string,
): Promise<{ readonly app: NestFastifyApplication; readonly stateDir: string }> {
  let stateDir = process.env['STATE_DIR'] ?? '';
  const app = await withAdjustment(
    async (inCode) => {
      const args = await adjust(inCode);
      stateDir = args.stateDir ?? stateDir;
      return { ...args, stateDir: scratch, allowTmpfs: true, logger: SILENT };
    },
    () =>
      NestFactory.create<NestFastifyApplication>(module, new MicroclusterAdapter(), {
        abortOnError: false,
        logger: false,
      }),
  );
  return { app, stateDir };
}

function uncheckedIn(limits: ClusterLimits | undefined): string[] {
  if (limits === undefined) return [UNCHECKED];
  return limits.memory === Infinity ? [MEMORY_UNCHECKED] : [];
}

function reportOf(dryRun: UpgradeDryRunResult, warnings: string[]): DryRunReport {
  return {
    summary: summarize(dryRun),
    waiting_reason: dryRun.waitingReason ?? null,
    has_contracts: dryRun.hasContracts,
    deleted: [...dryRun.deleted],
    warnings: warnings.map((text) => text.replace(/^t/, 'T')),
    seconds: Math.ceil(process.uptime()),
  };
}

function describeStatus({ step, rows, seconds }: DryRunStatus): string {
  return `[${seconds} s] ${step}${rows === undefined ? '' : `: ${rows} rows`}`;
}

function describeDeletions({ deleted }: UpgradeDryRunResult): string[] {
  if (deleted.length === 0) return [];
  return ['The upgrade deletes this data:', ...deleted.map((it) => `  - ${it}`)];
}

function summarize({ applied, ms }: UpgradeDryRunResult): string {
  if (!hasApplied(applied)) return 'No migrations are pending for this release';
  const { internal, external, features = [] } = applied;
  const numbers = [
    ...internal.map((number) => `${number} of the framework`),
    ...features.map(({ name, version }) => `${version} of the feature ${name}`),
    ...external,
  ];
  return (
    `The pending migrations can be applied: ${numbers.join(', ')}. They took ${(ms / 1_000).toFixed(1)} s on a ` +
    'copy of the data'
  );
}

function describeKind({ applied, waitingReason, hasContracts }: UpgradeDryRunResult): string[] {
  if (waitingReason !== undefined) {
    return [`This is a waiting upgrade, with a pause in service, because ${waitingReason}`];
  }
  if (!hasApplied(applied)) return [];
  const limit = hasContracts ? ' until the last one is upgraded' : '';
  return [`This is an online upgrade: all members keep serving, and can be rolled back${limit}`];
}
