/** Checks that the copies which watches and a reconciler have built equal their table. */
import type { Execution } from '../history/execution.js';
import type { Figures, Verdict, Violation } from './violation.js';

/** Values by id. */
export type Rows = Readonly<Record<string, number>>;

/** The table and its copies, at a moment when every copy has seen the last write. */
export interface Comparison {
  readonly table: Rows;
  readonly copies: Readonly<Record<string, Rows>>;
}

const MAX_EVIDENCE = 10;

export function checkChanges(comparisons: readonly Comparison[], figures: Figures = {}): Verdict {
  const violations = comparisons.flatMap(({ table, copies }, at) =>
    Object.entries(copies).flatMap(([name, copy]): Violation[] => {
      const wrong = Object.keys({ ...table, ...copy }).filter((id) => table[id] !== copy[id]);
      if (wrong.length === 0) return [];
      const evidence = wrong
        .slice(0, MAX_EVIDENCE)
        .map(
          (id) =>
            `row ${id}: ${table[id] ?? 'none'} in the table, ${copy[id] ?? 'none'} in the copy`,
        );
      return [
        { what: `in comparison ${at + 1}, ${name} has ${wrong.length} wrong rows`, evidence },
      ];
    }),
  );
  const undecided = comparisons.length === 0 ? ['the copies were never compared'] : [];
  return { violations, undecided, figures: { ...figures, comparisons: comparisons.length } };
}

/** What the last run for each row has seen. */
export function reconciledRows(executions: readonly Execution[]): Rows {
  const runs = executions.filter((it) => it.kind === 'reconciled').toSorted((a, b) => a.at - b.at);
  const last = new Map(runs.map(({ id, value }) => [id, value]));
  return Object.fromEntries(
    [...last].flatMap(([id, value]) => (value === null ? [] : [[id, value]])),
  );
}
