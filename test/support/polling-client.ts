/** A client on a simulated host that keeps sending requests, and records the pauses between its successes. */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { eventually } from './eventually.js';
import type { Host } from './hosts.js';

const TIMEOUT_MS = 120_000;

export class PollingClient {
  /** The successful requests, each with the time since the previous one. */
  readonly successes: { value: string; pauseMs: number }[] = [];
  private readonly client: ChildProcess;

  private constructor(host: Host, program: string, args: readonly string[]) {
    const client = host.spawn(process.execPath, [join(import.meta.dirname, program), ...args]);
    if (client.stdout === null) throw new Error(`${program} has no standard output`);
    createInterface(client.stdout).on('line', (line) => this.successes.push(JSON.parse(line)));
    this.client = client;
  }

  /** @param servers the hosts to try in turn, as they appear in a URL */
  static writingNotes(host: Host, servers: readonly string[], timeoutMs: number): PollingClient {
    return new PollingClient(host, 'write-notes.mjs', [String(timeoutMs), ...servers]);
  }

  static resolving(host: Host, server: string, name: string): PollingClient {
    return new PollingClient(host, 'query-dns.mjs', [server, name]);
  }

  stop(): void {
    this.client.kill();
  }

  /** Waits for more successes. */
  async continues(count = 10): Promise<void> {
    const wanted = this.successes.length + count;
    await eventually('more successful requests', TIMEOUT_MS, () => {
      if (this.successes.length < wanted) throw new Error(`there are ${this.successes.length}`);
    });
  }

  /** Runs `fault`, waits until the requests succeed, and prints the longest pause. */
  async through<T>(what: string, fault: () => Promise<T>): Promise<T> {
    await this.continues();
    const first = this.successes.length;
    const result = await fault();
    await this.continues();
    const longest = Math.max(...this.successes.slice(first).map(({ pauseMs }) => pauseMs));
    console.log(`longest pause, ${what}: ${Math.ceil(longest)} ms`);
    return result;
  }
}
