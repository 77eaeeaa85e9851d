/** A client on a simulated host that keeps creating notes. */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { eventually } from './eventually.js';
import type { Host } from './hosts.js';

const PROGRAM = join(import.meta.dirname, 'write-notes.mjs');
const TIMEOUT_MS = 120_000;

export class NoteWriter {
  /** The acknowledged writes, each with the time since the previous one. */
  readonly writes: { value: string; pauseMs: number }[] = [];

  /** @param servers the hosts to try in turn, as they appear in a URL */
  constructor(host: Host, servers: readonly string[], requestTimeoutMs: number) {
    const client = host.spawn(process.execPath, [PROGRAM, String(requestTimeoutMs), ...servers]);
    createInterface(client.stdout).on('line', (line) => this.writes.push(JSON.parse(line)));
  }

  /** Waits for more acknowledged writes. */
  async continues(count = 10): Promise<void> {
    const wanted = this.writes.length + count;
    await eventually('more writes', TIMEOUT_MS, () => {
      if (this.writes.length < wanted) throw new Error(`there are ${this.writes.length}`);
    });
  }

  /** Runs `fault`, waits until writes continue, and prints the longest pause. */
  async through<T>(what: string, fault: () => Promise<T>): Promise<T> {
    await this.continues();
    const first = this.writes.length;
    const result = await fault();
    await this.continues();
    const longest = Math.max(...this.writes.slice(first).map(({ pauseMs }) => pauseMs));
    console.log(`longest pause, ${what}: ${Math.ceil(longest)} ms`);
    return result;
  }
}
