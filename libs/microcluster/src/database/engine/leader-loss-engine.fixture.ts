/** Test support: a database that loses its leader at a chosen statement. */
import { DqliteError, type SqlCallOptions, type SqlConnection } from '@microcluster/dqlite';
import { ForwardingConnection, ForwardingEngine } from '@microcluster/dqlite/internal';

const lost = () => new DqliteError('LEADERSHIP_LOST', { address: 'a:1' });
const killed = () => new DqliteError('CLOSED', { what: 'The process that was killed' });
const unknown = () => new DqliteError('OUTCOME_UNKNOWN', { address: 'a:1', reason: 'it was cut' });

/** Loses the leader, and the connection, at one statement. */
export class LeaderLossEngine extends ForwardingEngine {
  /** The number of statements sent so far, including BEGIN and COMMIT. */
  sent = 0;
  /** The number of the statement at which the leader is lost. */
  losesAt = Infinity;
  /** The number of the first statement that is never sent, as if the process had been killed. */
  diesAt = Infinity;

  override async acquire(options?: SqlCallOptions): Promise<SqlConnection> {
    return new LeaderLossConnection(await super.acquire(options), this);
  }
}

class LeaderLossConnection extends ForwardingConnection {
  private isLost = false;

  constructor(
    inner: SqlConnection,
    private readonly engine: LeaderLossEngine,
  ) {
    super(inner);
  }

  override async run(...statement: Parameters<SqlConnection['run']>) {
    if (this.isLosing()) throw lost();
    return super.run(...statement);
  }

  override async batch(...statements: Parameters<SqlConnection['batch']>) {
    if (this.isLosing()) throw lost();
    return super.batch(...statements);
  }

  override async begin(...how: Parameters<SqlConnection['begin']>) {
    if (this.isLosing()) throw lost();
    return super.begin(...how);
  }

  /** The commit takes effect, but the caller gets an unknown outcome. */
  override async commit(options?: SqlCallOptions): Promise<void> {
    const isLosing = this.isLosing();
    await super.commit(options);
    if (isLosing) throw unknown();
  }

  private isLosing(): boolean {
    this.engine.sent += 1;
    if (this.engine.sent >= this.engine.diesAt) throw killed();
    this.isLost ||= this.engine.sent === this.engine.losesAt;
    return this.isLost;
  }
}
