/** Runs the features' options `checkSchema` and `migrationNotes`. */
import type { QueryRunner } from 'typeorm';
import type { SchemaTarget } from './migrations.js';

/** @returns the problems by feature and table */
export async function featureProblems(
  { manager }: QueryRunner,
  { features = [], classes = [] }: SchemaTarget,
): Promise<Map<string, string>> {
  const problems = new Map<string, string>();
  for (const { name, checkSchema } of features) {
    for (const [table, problem] of (await checkSchema?.(manager, classes)) ?? [])
      problems.set(`${name} ${table}`, problem);
  }
  return problems;
}

export async function featureNotes(
  { manager }: QueryRunner,
  { features = [] }: SchemaTarget,
): Promise<string[]> {
  const notes: string[] = [];
  for (const { migrationNotes } of features)
    notes.push(...((await migrationNotes?.(manager)) ?? []));
  return notes;
}
