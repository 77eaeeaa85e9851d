/** Answers `microcluster data import` and `microcluster data export`. */
import path from 'node:path';
import { z } from 'zod';
import { MicroclusterClient } from '../client/microcluster-client.js';
import type { ToolApplication } from './application.js';
import { entityTables } from './data-transfer/entity-tables.js';
import { explainFailure } from './data-transfer/explain-failure.js';
import { exportData } from './data-transfer/export-data.js';
import { importData } from './data-transfer/import-data.js';
import { connect, timeOffsetOf } from './data-transfer/server.js';
import type { CopiedTable, Reporter } from './data-transfer/transfer.js';

const requestSchema = z.object({
  direction: z.enum(['import', 'export']),
  type: z.enum(['postgres', 'mysql']),
  url: z.string(),
  socketPath: z.string(),
  replace: z.boolean().default(false),
  exclude: z.array(z.string()).default([]),
});

/** `@microcluster/tools` parses the messages in `data/transfer-output.ts`. */
class IpcReporter implements Reporter {
  isCommitPossible = false;
  /** Resolves when all messages have been written. */
  sent: Promise<unknown> = Promise.resolve();

  constructor() {
    // The first message ends the tool's startup timeout.
    this.send({ mayCommit: false });
  }

  list(heading: string, items: readonly string[]): void {
    if (items.length > 0) this.send({ heading, items });
  }

  progress(step: string, done: number, total: number): void {
    this.send({ step, done, total });
  }

  async mayCommit(): Promise<void> {
    this.isCommitPossible = true;
    this.send({ mayCommit: true });
    await this.sent;
  }

  private send(message: object): void {
    this.sent = new Promise((resolve) => process.send?.(message, resolve) ?? resolve(undefined));
  }
}

/** The process exits afterwards, which closes the connections and rolls back an open transaction. */
export async function transferData(
  input: unknown,
  directory: string,
  { args, createDataSource, features }: ToolApplication,
): Promise<CopiedTable[]> {
  const { direction, type, url, socketPath, replace, exclude } = requestSchema.parse(input);
  const reporter = new IpcReporter();
  try {
    const timeOffset = timeOffsetOf(type, new URL(url));
    // Only the conversions of `portedFrom` read a server's text. An application without it reads their results too.
    const { portedFrom } = args.typeorm;
    const typeorm = { ...args.typeorm, portedFrom: portedFrom ?? type };
    const application = await createDataSource(
      direction === 'import' ? { ...args, typeorm } : args,
    );
    const server = await connect(type, new URL(url), application);
    // An export reads a backup, which lacks these rows.
    const transient = features().all.flatMap((it) => it.excludeFromBackup);
    const tables = entityTables(application, server, exclude);
    const skipped = tables.map(({ name }) => name).filter((name) => transient.includes(name));
    reporter.list('Tables that are excluded from backups, which are not copied', skipped);
    const transfer = {
      application,
      portedFrom,
      reporter,
      timeOffset,
      server: server.createQueryRunner(),
      member: new MicroclusterClient({ socketPath }),
      engine: args.engine ?? 'dqlite',
      file: path.join(directory, 'data.db'),
      tables: tables.filter(({ name }) => !skipped.includes(name)),
    };
    const copied = await (direction === 'import'
      ? importData(transfer, replace)
      : exportData(transfer));
    await server.destroy().catch(() => undefined);
    return copied;
  } catch (cause) {
    throw new Error(explainFailure(cause, direction, reporter.isCommitPossible), { cause });
  } finally {
    await reporter.sent;
  }
}
