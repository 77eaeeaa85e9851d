/** Asks the built application how its entities differ from its migrations. */
import { z } from 'zod';
import { askApplication } from '../application.js';
import type { Project } from '../project.js';

const kind = z.enum(['expand', 'contract', 'unmarked']);
const texts = z.array(z.string());
/** `MigrationPlan` in `@microcluster/nest` documents the fields. */
const planSchema = z.object({
  existing: z.array(z.object({ name: z.string(), kind })),
  falseClaims: texts,
  differences: texts,
  blockers: texts,
  migrations: z.array(z.object({ kind, statements: texts, changes: texts, reasons: texts })),
  warnings: texts,
  undeclared: texts,
});

export type MigrationPlan = z.infer<typeof planSchema>;
export type PlannedMigration = MigrationPlan['migrations'][number];

export interface PlanRequest {
  readonly rename?: readonly string[];
  readonly drop?: readonly string[];
}

export async function requestPlan(
  project: Project,
  body: PlanRequest,
  signal: AbortSignal,
  main?: string,
): Promise<MigrationPlan> {
  const goal = 'compared the entities with the migrations';
  return planSchema.parse(await askApplication(project, { body, goal, main }, signal));
}
