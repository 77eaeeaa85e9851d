/** Asks the built application how its entities differ from its migrations. */
import { z } from 'zod';
import { askApplication } from '../application.js';
import type { Project } from '../project.js';

const kind = z.enum(['expand', 'contract', 'unmarked']);
const texts = z.array(z.string());
const formatChange = z.object({
  table: z.string(),
  column: z.string(),
  from: z.string(),
  to: z.string(),
});
const migration = z.object({
  kind,
  statements: z.array(
    z.union([
      z.string(),
      z.object({ expectSchema: texts }),
      z.object({ verifyValues: formatChange }),
    ]),
  ),
  declarations: z
    .object({
      acceptedConstraints: texts,
      acceptedDrops: texts,
      columnFormats: z.record(z.string(), z.record(z.string(), z.string())),
    })
    .partial(),
  changes: texts,
  reasons: texts,
  offer: texts,
});
/** `MigrationPlan` in `@microcluster/nest` documents the fields. */
const planSchema = z.object({
  existing: z.array(z.object({ name: z.string(), kind })),
  falseClaims: texts,
  problems: texts,
  differences: texts,
  blockers: texts,
  migrations: z.array(migration),
  warnings: texts,
  notes: texts,
  undeclared: texts,
});

export type MigrationPlan = z.infer<typeof planSchema>;
export type PlannedMigration = MigrationPlan['migrations'][number];

export interface PlanRequest {
  readonly rename?: readonly string[];
  readonly drop?: readonly string[];
  readonly acceptDrop?: readonly string[];
  readonly acceptConstraints?: boolean;
}

/** @param file runs in place of the project's main file */
export async function requestPlan(
  project: Project,
  body: PlanRequest,
  signal: AbortSignal,
  file?: string,
): Promise<MigrationPlan> {
  const goal = 'compared the entities with the migrations';
  return planSchema.parse(await askApplication(project, { body, goal, file }, signal));
}
