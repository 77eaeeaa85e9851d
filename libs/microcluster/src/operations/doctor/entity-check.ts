/** Compares the entities with the database: for the log when the database opens, and for each report. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { ApplicationDataSource } from '../../database/application/application-data-source.js';
import {
  findEntityMismatches,
  type EntityMismatch,
} from '../../database/application/entity-mismatches.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { SingleFlight } from '../../async/single-flight.js';

/** Long enough for an election right after the start. */
const QUERY_TIMEOUT_MS = 15_000;

@Injectable()
export class EntityCheck {
  private readonly comparison = new SingleFlight(() => this.compare());

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly runtime: MemberRuntime,
    private readonly application: ApplicationDataSource,
  ) {
    // Do not make the start wait for the result.
    daemon.onTransition(({ name }) => name === 'ready' && void this.log());
  }

  /** Never rejects. */
  async mismatches(signal: AbortSignal): Promise<EntityMismatch[]> {
    if (!this.daemon.databaseStatus().open) return [];
    return (await this.comparison.resultOrPrevious(signal)) ?? [];
  }

  private async log(): Promise<void> {
    for (const { problem, repair } of (await this.comparison.result(this.daemon.signal)) ?? []) {
      this.args.logger.warn({ event: 'entity-mismatch', problem, advice: repair });
    }
  }

  private compare(): Promise<EntityMismatch[]> {
    return findEntityMismatches(this.application.entityMetadatas, async (sql, parameters) => {
      const signal = anySignal(this.daemon.signal, timeLimit(QUERY_TIMEOUT_MS));
      const options = { signal, internal: true, consistency: 'leader' } as const;
      return (await this.runtime.opened.sql.run(sql, parameters, options)).rows;
    });
  }
}
