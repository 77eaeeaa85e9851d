/** Writes items through one daemon continuously, and records which were acknowledged. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type { Daemon } from './daemon.js';
import { eventually } from './eventually.js';

/** The pause after a failed attempt, for example during an election. */
const RETRY_MS = 20;
const PROGRESS_TIMEOUT_MS = 120_000;

const items = z.array(z.object({ name: z.string() }));

export class Writer {
  /** The names of the acknowledged items. */
  readonly acknowledged: string[] = [];
  private stopped = false;
  private readonly done: Promise<void>;

  constructor(
    private readonly daemon: Daemon,
    private readonly prefix: string,
    /** The pause after each acknowledged write, in milliseconds. */
    private readonly pauseMs = 0,
  ) {
    this.done = this.write();
  }

  private async write(): Promise<void> {
    for (let number = 0; !this.stopped; number += 1) {
      const name = `${this.prefix}-${number}`;
      try {
        const response = await this.daemon.request('POST', '/1.0/items', { name });
        if (response.status === 200) this.acknowledged.push(name);
        else await sleep(RETRY_MS);
        if (this.pauseMs > 0) await sleep(this.pauseMs);
      } catch {
        await sleep(RETRY_MS); // the daemon may be the one that was killed
      }
    }
  }

  /** Waits until `count` further writes have been acknowledged. */
  async progress(count: number): Promise<void> {
    const wanted = this.acknowledged.length + count;
    await eventually(`${this.daemon.name} to accept ${count} writes`, PROGRESS_TIMEOUT_MS, () => {
      if (this.acknowledged.length < wanted) throw new Error('not yet');
    });
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.done;
  }
}

/** The acknowledged writes that `daemon` does not list. Tests expect none. */
export async function lostWrites(
  daemon: Daemon,
  acknowledged: readonly string[],
): Promise<string[]> {
  const expected = [...acknowledged];
  const response = await daemon.request('GET', '/1.0/items');
  if (response.status !== 200) throw new Error(`${daemon.name}: ${response.error}`);
  const present = new Set(items.parse(response.metadata).map((item) => item.name));
  return expected.filter((name) => !present.has(name));
}
