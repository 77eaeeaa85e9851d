/** Runs the features' option `checkSchema`. */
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
