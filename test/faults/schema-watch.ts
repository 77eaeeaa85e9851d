/** Samples the schema versions of the database and the members throughout a run, for the schema checker. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type { SchemaObservation } from './checkers/schema.js';
import type { FaultCluster } from './cluster/fault-cluster.js';

const INTERVAL_MS = 1_000;
const TIMEOUT_MS = 2_000;

const version = z.object({ internal: z.number(), external: z.number() });
const sample = z.object({
  database: version,
  members: z.array(version.extend({ name: z.string() })),
});

export class SchemaWatch {
  readonly observations: SchemaObservation[] = [];
  private readonly over = new AbortController();
  private readonly watching: Promise<void>;

  constructor(
    private readonly cluster: FaultCluster,
    private readonly clock: () => number,
  ) {
    this.watching = this.watch();
    this.watching.catch(() => undefined); // stop() rethrows the error
  }

  /** @throws Error if a response was malformed */
  async stop(): Promise<void> {
    this.over.abort();
    await this.watching;
  }

  private async watch(): Promise<void> {
    const { signal } = this.over;
    while (!signal.aborted) {
      try {
        const seen = await this.cluster.anywhere(
          'the schema versions',
          (member) => member.request('GET', '/1.0/workload/schema'),
          TIMEOUT_MS,
          this.cluster.serving,
        );
        this.observations.push({ at: this.clock(), ...sample.parse(seen) });
      } catch (error) {
        if (error instanceof z.ZodError) throw error;
        // No member is responding. Skip this sample.
      }
      await sleep(INTERVAL_MS, undefined, { signal }).catch(() => undefined);
    }
  }
}
