/** A client that adds entries continuously through any available member, like a load balancer. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import type { ParsedResponse } from '../../scripts/demo/requests.mjs';

const RETRY_MS = 20;
const PROGRESS_TIMEOUT_MS = 120_000;
const names = z.array(z.string());

export class Client {
  /** The acknowledged entries. */
  readonly acknowledged: string[] = [];
  /** Error responses other than temporary unavailability. */
  readonly failures: string[] = [];
  private stopped = false;
  private readonly done: Promise<void>;

  constructor(
    private readonly members: readonly Daemon[],
    private readonly prefix: string,
  ) {
    this.done = this.write();
  }

  /** Waits until `count` further entries have been acknowledged. */
  async progress(count: number): Promise<void> {
    const wanted = this.acknowledged.length + count;
    await eventually(`${count} more entries`, PROGRESS_TIMEOUT_MS, () => {
      if (this.acknowledged.length < wanted) throw new Error(this.failures.at(-1) ?? 'not yet');
    });
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.done;
  }

  private async write(): Promise<void> {
    for (let number = 0; !this.stopped; number += 1) {
      const name = `${this.prefix}-${number}`;
      if (await this.add(name)) this.acknowledged.push(name);
    }
  }

  /** Tries the members in turn until one accepts the entry. */
  private async add(name: string): Promise<boolean> {
    for (let turn = 0; !this.stopped; turn += 1) {
      const member = this.members[turn % this.members.length];
      const response = await member
        ?.request('POST', '/1.0/entries', { name })
        .catch(() => undefined);
      if (response?.status === 200) return true;
      if (response !== undefined && !isRetryable(response)) {
        this.failures.push(`${member?.name}: ${response.status} ${response.error}`);
      }
      await sleep(RETRY_MS);
    }
    return false;
  }
}

/**
 * Whether to retry on another member. This one is starting, stopping, waiting for an upgrade or without a leader, or an
 * election made the outcome unknown. Adding an entry is idempotent.
 */
function isRetryable({ status, code }: ParsedResponse): boolean {
  return status === 503 || code === 'OUTCOME_UNKNOWN';
}

/** The entries that `daemon` lists. */
export async function entriesOf(daemon: Daemon): Promise<string[]> {
  const response = await daemon.request('GET', '/1.0/entries');
  if (response.status !== 200) throw new Error(`${daemon.name}: ${response.error}`);
  return names.parse(response.metadata);
}
