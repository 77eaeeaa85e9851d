/** Applies `SchemaChecks` and `LastWrite` to the statements of one session. */
import { Deadline } from '../deadline.js';
import { classify, type Statement } from '../../sql/statement.js';
import type { BriefTransactions } from './brief-transaction.js';
import { LastWrite } from './last-write.js';
import type { CheckedConnection } from './checked-connection.js';
import { SchemaChecks } from './schema-checks.js';
import { CLEAN_UP_MS, type StatementRunner } from './statement-runner.js';
import type { TransactionState } from './transaction-state.js';

/** The caller must hold the session lock. */
export class CheckedStatements {
  /** Replaced for each lease. */
  lastWrite = new LastWrite();
  readonly #schema = new SchemaChecks();

  constructor(
    private readonly runner: StatementRunner,
    private readonly transaction: TransactionState,
    private readonly brief: BriefTransactions,
  ) {}

  /** @param execute runs the statement, or another spelling of it */
  run<T>(
    statement: Statement,
    deadline: Deadline,
    execute: (statement: Statement) => Promise<T>,
  ): Promise<T> {
    const schema = this.#schema;
    if (this.transaction.status === 'none') schema.forgetEdits();
    if (schema.hasEdits && this.transaction.commits(statement))
      return schema.beforeCommit(this.#connection(deadline)).then(() => execute(statement));
    return schema.appliesTo(statement)
      ? schema.run(statement, this.#connection(deadline), execute)
      : execute(statement);
  }

  #connection(deadline: Deadline): CheckedConnection {
    const { runner, transaction, brief } = this;
    return {
      inTransaction: transaction.status === 'open',
      async run(sql) {
        const statement = classify(sql);
        if (statement.useQuery) return (await runner.rows(statement, [], deadline)).rows;
        await runner.command(statement, [], deadline);
        return [];
      },
      transaction: (work) => brief.run(deadline, work),
      async abort() {
        await brief.rollBackQuietly(new Deadline({ deadlineMs: CLEAN_UP_MS }));
        transaction.endedByError();
      },
    };
  }
}
