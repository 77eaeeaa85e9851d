/** Answers `microcluster migration` and `microcluster data`, which run the application's main file to get its entities. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { Readable } from 'node:stream';
import { z } from 'zod';
import { withCopy } from '../database/migrations/dry-run/database-copy.js';
import {
  planMigrations,
  type MigrationPlan,
  type PlanRequest,
} from './migration-generator/plan-migrations.js';
import { describeUnlistedEntities } from './migration-generator/unlisted-entities.js';
import { errorMessage } from '../errors/causes.js';
import type { ToolApplication } from './application.js';

const requestSchema = z.object({
  transfer: z.looseObject({}).optional(),
  rename: z.array(z.string()).default([]),
  drop: z.array(z.string()).default([]),
  acceptDrop: z.array(z.string()).default([]),
  acceptConstraints: z.boolean().default(false),
});

/** Reads `request.json` in `directory`, writes `response.json` there, and exits. The tool deletes the directory. */
export async function handleToolRequest(
  directory: string,
  application: ToolApplication,
): Promise<never> {
  const response = await answer(directory, application).catch((error: unknown) => ({
    error: errorMessage(error),
  }));
  await writeFile(path.join(directory, 'response.json'), JSON.stringify(response));
  process.exit(0);
}

async function answer(directory: string, application: ToolApplication): Promise<object> {
  const file = path.join(directory, 'request.json');
  const { transfer, ...request } = requestSchema.parse(JSON.parse(await readFile(file, 'utf8')));
  // Delete the request, because it can contain a password.
  await rm(file);
  if (transfer === undefined) return plan(request, directory, application);
  const { transferData } = await import('./transfer-data.js');
  return transferData(transfer, directory, application);
}

async function plan(
  request: PlanRequest,
  directory: string,
  { args, modules, createDataSource, features: declaredFeatures }: ToolApplication,
): Promise<MigrationPlan> {
  const template = await createDataSource(args);
  const { all: features, classes } = declaredFeatures();
  const release = { external: args.migrations, features, classes };
  const database = await mkdtemp(path.join(directory, 'database-'));
  // Use no timeout, because the tool kills this process at its deadline.
  const { signal } = new AbortController();
  return withCopy(database, args.engine ?? 'dqlite', Readable.from([]), signal, async (engine) => {
    const dataSource = await template.onEngine(engine).initialize();
    try {
      const unlisted = describeUnlistedEntities(modules, dataSource);
      const planned = await planMigrations(dataSource, release, request);
      return {
        ...planned,
        problems: [...unlisted.problems, ...planned.problems],
        blockers: [...unlisted.problems, ...planned.blockers],
        warnings: [...unlisted.warnings, ...planned.warnings],
      };
    } finally {
      await dataSource.destroy();
    }
  });
}
