/** Rejects membership changes while the three membership records disagree (protocol.md, "Membership consistency"). */
import { performance } from 'node:perf_hooks';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { trustedOf } from '../../database/tables/members-table.js';
import { specificError } from '../../errors/specific-error.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { CoreTables } from './core-tables.js';
import { compareRecords } from './compare-records.js';

/** How long the records may take to agree, and the polling interval, in milliseconds. */
const TIMEOUT_MS = 5_000;
const PAUSE = 200;

export interface ConsistencyDeps {
  readonly identity: MemberIdentity;
  readonly trust: TrustStore;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly coreTables: Pick<CoreTables, 'read'>;
}

/** Polls the three records until they agree. */
export class ConsistencyCheck {
  constructor(private readonly deps: ConsistencyDeps) {}

  /**
   * Resolves when the records agree. An outdated trust store is updated from the table, as the next heartbeat would do.
   *
   * @param leaving the address of a member that is to be removed, which must already be trusted
   * @throws MicroclusterError with the three lists if they do not agree within 5 s
   */
  async require(signal: AbortSignal, leaving?: string): Promise<void> {
    const deadline = performance.now() + TIMEOUT_MS;
    for (;;) {
      const text = await this.difference(signal, leaving);
      if (text === undefined) return;
      if (performance.now() > deadline) throw specificError('MEMBERSHIP_INCONSISTENT', text);
      await sleep(PAUSE, { signal });
    }
  }

  private async difference(signal: AbortSignal, leaving?: string): Promise<string | undefined> {
    const { trust, runtime, coreTables, identity } = this.deps;
    const nodes = await runtime.opened.members(signal);
    const rows = await coreTables.read(({ members }) => members.list());
    const comparison = compareRecords({ rows, trusted: trust.list(), nodes }, leaving);
    if (comparison.kind === 'consistent') return undefined;
    if (comparison.kind === 'trust-lags') {
      await trust.replace(rows.map(trustedOf), { required: [identity.name] });
      return undefined;
    }
    return comparison.text;
  }
}
