import { atStatement, RowCounter, type Sequence } from '../../client/connection/sequence.js';
import type { SqlResult } from '../engine.js';
import { BoundStatement } from '../../sql/rewrites/bound-statement.js';

export type Run = (statement: BoundStatement) => Promise<SqlResult>;

/** Runs the steps one by one, and stops at the first error or missed expectation. */
export async function runSteps(steps: Sequence, run: Run): Promise<SqlResult[]> {
  const counter = new RowCounter();
  const results: SqlResult[] = [];
  for (const step of steps) {
    const statement = new BoundStatement(step.statement.sql, step.parameters);
    const result = await run(statement).catch((error: unknown) => {
      throw atStatement(error, step.index);
    });
    const missed = counter.check(step, result);
    if (missed !== undefined) throw missed;
    results.push(result);
  }
  return results;
}
