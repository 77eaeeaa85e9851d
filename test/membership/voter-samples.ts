/** Samples the number of voters continuously while a test changes the cluster. */
import { setTimeout as pause } from 'node:timers/promises';
import { DqliteConnection, dialTunnel } from '@microcluster/dqlite';
import { identityOf, type MemberAt } from '../../scripts/demo/leader.mjs';

const PAUSE_MS = 20;
const QUERY_TIMEOUT_MS = 5_000;

/** One sample. */
export interface VoterSample {
  /** The number of nodes in the Raft configuration. */
  readonly size: number;
  readonly voters: number;
}

/** Samples one member's Raft configuration until {@link end} is called. */
export class VoterSamples implements AsyncDisposable {
  private readonly samples: VoterSample[] = [];
  private readonly ending = new AbortController();
  private readonly running: Promise<void>;

  constructor(private readonly member: MemberAt) {
    this.running = this.run();
  }

  /** Stops sampling, and returns the samples in order. */
  async end(): Promise<readonly VoterSample[]> {
    this.ending.abort();
    await this.running;
    return this.samples;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end();
  }

  private async run(): Promise<void> {
    const { signal } = this.ending;
    while (!signal.aborted) {
      // A trust change closes the connection.
      await this.sample().catch(() => undefined);
      await pause(PAUSE_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  private async sample(): Promise<void> {
    const { signal } = this.ending;
    const { identity, trusted } = await identityOf(this.member);
    const connection = await DqliteConnection.connect({
      dial: (address, limit) => dialTunnel({ address, identity, trusted, signal: limit }),
      address: this.member.address,
      deadlineMs: QUERY_TIMEOUT_MS,
      signal,
    });
    try {
      for (;;) {
        const nodes = await connection.cluster({ deadlineMs: QUERY_TIMEOUT_MS, signal });
        const voters = nodes.filter(({ role }) => role === 'voter').length;
        this.samples.push({ size: nodes.length, voters });
        await pause(PAUSE_MS, undefined, { signal });
      }
    } finally {
      connection.close();
    }
  }
}

/**
 * The samples with fewer voters than an earlier sample, counting at most three. A growing cluster must never demote a
 * voter that it needs.
 */
export function lostVotes(samples: readonly VoterSample[]): readonly VoterSample[] {
  let most = 0;
  return samples.filter(({ voters }) => {
    const isFewer = voters < most;
    most = Math.max(most, Math.min(3, voters));
    return isFewer;
  });
}
