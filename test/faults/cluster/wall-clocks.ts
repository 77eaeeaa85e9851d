/** Gives each host its own wall clock, which its daemon and its database process share. See `clock-offset.c`. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { run } from './command.js';
import type { Member } from './member.js';

const SOURCE = join(import.meta.dirname, 'clock-offset.c');
/** Negative, because a schedule would wait for the real clock to catch up with a time in the future. */
const PROBE_OFFSET_SECONDS = -20;

const readings = z.object({ daemon: z.number(), database: z.number() });

export class WallClocks {
  private readonly offsets = new Map<number, number>();
  /** Added to the offsets. A fault that has set one also removes it. */
  private readonly steps = new Map<number, number>();
  private highestOffset = 0;

  private constructor(
    private readonly directory: string,
    private readonly library: string | undefined,
    private obstacle: string | undefined,
  ) {}

  /** Compiles the library into `directory`. If that fails, all hosts keep the machine's clock. */
  static async create(directory: string, hosts: number): Promise<WallClocks> {
    const library = join(directory, 'clock-offset.so');
    try {
      await run(['cc', '-shared', '-fPIC', '-O2', '-o', library, SOURCE]);
      const clocks = new WallClocks(directory, library, undefined);
      for (let host = 0; host < hosts; host += 1) {
        await writeFile(clocks.fileOf(host), Int32Array.of(0));
      }
      return clocks;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return new WallClocks(directory, undefined, reason);
    }
  }

  /** Why clocks cannot be set on this machine, or `undefined` if they can. */
  get whyUnavailable(): string | undefined {
    return this.obstacle;
  }

  /** The environment that makes a process use the clock of `host`. */
  env(host: number): Record<string, string> {
    if (this.library === undefined) return {};
    return { LD_AUDIT: this.library, FAULT_CLOCK_FILE: this.fileOf(host) };
  }

  /** How many seconds the host's clock is ahead of the machine's, without its step. */
  offsetOf(host: number): number {
    return this.offsets.get(host) ?? 0;
  }

  /** Takes effect at once, and also applies to processes that start later. */
  async setOffset(host: number, seconds: number): Promise<void> {
    this.offsets.set(host, seconds);
    this.highestOffset = Math.max(this.highestOffset, seconds);
    await this.write(host);
  }

  /** Moves the host's clock by `seconds` from its offset, until it is called with 0. The limit is 68 years. */
  async step(host: number, seconds: number): Promise<void> {
    this.steps.set(host, seconds);
    await this.write(host);
  }

  /** Moves all changed clocks forward to the highest offset so far, so that no delayed job waits for a slow clock. */
  async synchronize(): Promise<void> {
    for (const host of this.offsets.keys()) await this.setOffset(host, this.highestOffset);
  }

  /**
   * Checks that an offset reaches both processes of the leader, and sets {@link whyUnavailable} if it does not. That
   * depends on the C library and on how the engine was linked.
   */
  async probe(leader: Member): Promise<void> {
    if (this.obstacle !== undefined) return;
    await this.setOffset(leader.host, PROBE_OFFSET_SECONDS);
    try {
      const threshold = Date.now() + (PROBE_OFFSET_SECONDS * 1000) / 2;
      const times = readings.parse(await leader.request('GET', '/1.0/workload/clocks'));
      const [unaffected] = Object.entries(times).find(([, time]) => time > threshold) ?? [];
      if (unaffected !== undefined) this.obstacle = `the offset does not reach the ${unaffected}`;
    } finally {
      await this.setOffset(leader.host, 0);
    }
  }

  private async write(host: number): Promise<void> {
    const seconds = this.offsetOf(host) + (this.steps.get(host) ?? 0);
    // Truncating the file would crash the processes that have mapped it.
    await writeFile(this.fileOf(host), Int32Array.of(seconds), { flag: 'r+' });
  }

  private fileOf(host: number): string {
    return join(this.directory, `clock-${host}`);
  }
}
