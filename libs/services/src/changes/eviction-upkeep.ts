/** Updates the eviction triggers after a change of the schema that no migration has made, such as an operator's index. */
import { ClusterState } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { BackgroundLoops, POLL_INTERVAL_MS } from '../common/background-loops.js';
import { contentionDelayMs } from '../common/contention.js';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { planUpdate } from './eviction-triggers.js';

@Injectable()
export class EvictionUpkeep {
  private checkedVersion: number | undefined;

  constructor(
    private readonly database: ServiceDatabase,
    private readonly cluster: ClusterState,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    runtime.register(({ stopping }) => loops.create(() => this.step()).run(stopping));
  }

  /** @returns when to call it again, in milliseconds */
  async step(): Promise<number> {
    const { database } = this;
    const [row] = await database.query<{ version: number }>(
      'SELECT schema_version AS version FROM pragma_schema_version',
    );
    const plan = () => planUpdate((sql, parameters) => database.query(sql, parameters));
    if (row?.version !== this.checkedVersion && (await plan()).length > 0) {
      await database.transaction(async () => {
        for (const statement of await plan()) await database.execute(statement);
      });
    }
    this.checkedVersion = row?.version;
    // One member's update covers all tables, so the members of a large cluster check less often.
    return POLL_INTERVAL_MS + contentionDelayMs(this.cluster, POLL_INTERVAL_MS);
  }
}
