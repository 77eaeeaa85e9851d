/** Test support: a database that loses its leader at a chosen statement. */
import { DqliteError, type SqlEngine } from '@microcluster/dqlite';
import { type Interceptor, type PromiseCall, wrapEngine } from '@microcluster/dqlite/internal';

const lost = () => new DqliteError('LEADERSHIP_LOST', { address: 'a:1' });
const killed = () => new DqliteError('CLOSED', { what: 'The process that was killed' });
const unknown = () => new DqliteError('OUTCOME_UNKNOWN', { address: 'a:1', reason: 'it was cut' });

interface LeaderLoss {
  /** The number of statements sent so far, including BEGIN and COMMIT. */
  sent: number;
  /** The number of the statement at which the leader is lost. */
  losesAt: number;
  /** The number of the first statement that is never sent, as if the process had been killed. */
  diesAt: number;
}

export type LeaderLossEngine = SqlEngine & LeaderLoss;

/** Loses the leader, and the connection, at one statement of a connection. */
export function leaderLossEngine(inner: SqlEngine): LeaderLossEngine {
  const engine: LeaderLossEngine = Object.assign(
    wrapEngine(inner, () => losingLeader(() => engine)),
    { sent: 0, losesAt: Infinity, diesAt: Infinity },
  );
  return engine;
}

function losingLeader(plan: () => LeaderLoss): Interceptor {
  let isLost = false;
  const send = async (call: PromiseCall): Promise<unknown> => {
    const loss = plan();
    loss.sent += 1;
    if (loss.sent >= loss.diesAt) throw killed();
    isLost ||= loss.sent === loss.losesAt;
    if (!isLost) return call.next();
    if (call.method !== 'commit') throw lost();
    // The commit takes effect, but the caller gets an unknown outcome.
    await call.next();
    throw unknown();
  };
  return (call) => {
    if (call.method === 'stream' || call.method === 'rollback' || call.method === 'release')
      return call.next();
    return call.connection ? send(call) : call.next();
  };
}
