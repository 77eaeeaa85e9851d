/**
 * Measures the work of statements on a copy of the oracle's database that has many more samples. The copy uses
 * `node:sqlite`, because only that binding counts the steps of SQLite's virtual machine. Each visited row takes several
 * steps, even if only an index is read and the row is then rejected.
 */
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import type { DataSource } from 'typeorm';
import {
  DAY_MS,
  FIRST_DAY,
  type Model,
  quote,
  sampleOf,
  timeValue,
  withField,
} from './models.fixture.js';

const ADDED_ROWS = 1500;
/** No operation inserts a row with this number, or a higher one. */
const FIRST_ADDED_ROW = 100;
/** The work of such a statement does not depend on the number of rows. */
const READS_SCHEMA = /^SELECT [^(]+ FROM sqlite_master\b/;

export interface Statement {
  readonly sql: string;
  readonly parameters: readonly unknown[];
}

export interface Work {
  readonly steps: number;
  /** Whether a plan reads a whole table or index. */
  readonly scans: boolean;
  readonly plans: readonly string[];
}

export class LargeCopy implements Disposable {
  private readonly db = new DatabaseSync(':memory:', { enableForeignKeyConstraints: false });

  constructor(oracle: DataSource, model: Model) {
    this.db.deserialize(oracle.driver['databaseConnection'].serialize());
    const columns = oracle
      .getMetadata('Sample')
      .columns.filter((it) => !it.isVirtualProperty && !it.asExpression);
    const names = columns.map((it) => quote(it.databaseName));
    const insert = this.db.prepare(
      `INSERT INTO ${quote(model.table)} (${names.join()}) VALUES (${names.map(() => '?').join()})`,
    );
    // The times fill the two days that conditions name. A column without a time needs more days to be selective.
    const intervalMs = model.timeType === 'date' ? DAY_MS : (2 * DAY_MS) / ADDED_ROWS;
    this.db.exec('BEGIN');
    for (let n = 0; n < ADDED_ROWS; n++) {
      const time = timeValue(model, new Date(FIRST_DAY + n * intervalMs));
      const row = {
        ...sampleOf(model, FIRST_ADDED_ROW + n),
        ...withField(model, 'at', time),
        version: 1,
      };
      const values = columns.map((it) =>
        oracle.driver.preparePersistentValue(it.getEntityValue(row), it),
      );
      insert.run(...values.map((it) => it ?? null));
    }
    this.db.exec('COMMIT');
  }

  /** Runs the statements that search for rows, and undoes their changes. */
  measure(statements: readonly Statement[]): Work {
    let steps = 0;
    const plans: string[] = [];
    for (const { sql, parameters } of statements) {
      if (!/^\s*(?:SELECT|UPDATE|DELETE|WITH)\b/i.test(sql) || READS_SCHEMA.test(sql)) continue;
      const values = parameters as SQLInputValue[];
      const plan = this.db.prepare(`EXPLAIN QUERY PLAN ${sql}`).all(...values);
      plans.push(...plan.map(({ detail }) => String(detail)));
      const statement = this.db.prepare(sql);
      this.db.exec('BEGIN');
      try {
        statement.setReturnArrays(true);
        statement.all(...values);
      } catch (error) {
        // The added rows can violate a constraint that the original rows satisfy.
        if (!/constraint failed/.test(String(error))) throw error;
      } finally {
        this.db.exec('ROLLBACK');
      }
      steps += Object(statement).stat('vmStep');
    }
    return { steps, scans: scansTable(plans), plans };
  }

  [Symbol.dispose](): void {
    this.db.close();
  }
}

/** Ignores the scans of constants, subqueries and table-valued functions. */
function scansTable(plans: readonly string[]): boolean {
  const isComputed = (name: string): boolean =>
    /CONSTANT ROW|VALUES CLAUSE|VIRTUAL TABLE/.test(name) ||
    plans.includes(`CO-ROUTINE ${name}`) ||
    plans.includes(`MATERIALIZE ${name}`);
  return plans.some((it) => it.startsWith('SCAN ') && !isComputed(it.slice('SCAN '.length)));
}

/** Our conditions also accept other stored forms of a value, which takes more steps for each row and each statement. */
export function isAboutAsCheap(ours: Work, theirs: Work): boolean {
  // Only the planner's estimates decide whether a limit ends a scan early. This bound still rejects nested scans.
  if (theirs.scans) return ours.steps <= 25 * Math.max(theirs.steps, 5 * ADDED_ROWS);
  // With many rows, the steps for each row dominate. A negated range with a join takes the most.
  if (theirs.steps >= ADDED_ROWS) return ours.steps <= 25 * theirs.steps;
  const isLongScan = ours.scans && ours.steps >= ADDED_ROWS;
  return !isLongScan && ours.steps <= 10 * theirs.steps + 400;
}
