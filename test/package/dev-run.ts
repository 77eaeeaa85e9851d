import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { eventually } from '../support/eventually.js';
import { signalGroup } from '../../scripts/demo/process-group.mjs';
import { ProcessGroups } from '../support/process-group.js';

const WAIT_MS = 180_000;
export const READY = /Watching for changes/;

export const groups = new ProcessGroups('npm run dev');

/** A run of `npm run dev` in its own process group, as a terminal starts it. */
export class Dev {
  output = '';
  private consumed = 0;
  readonly npm: ChildProcess;
  private readonly closed: Promise<unknown>;

  constructor(cwd: string, args: readonly string[] = [], env: NodeJS.ProcessEnv = {}) {
    const options = { cwd, detached: true, env: { ...process.env, ...env } };
    this.npm = spawn('npm', ['run', 'dev', '--', '--port', '0', ...args], options);
    groups.add(this.npm);
    for (const stream of [this.npm.stdout, this.npm.stderr]) {
      stream?.setEncoding('utf8').on('data', (text) => (this.output += text));
    }
    this.closed = once(this.npm, 'close');
  }

  /** Waits for new output that matches, and returns the new output up to the end of the match. */
  until(pattern: RegExp): Promise<string> {
    return eventually(`the output ${pattern}`, WAIT_MS, () => {
      const text = this.output.slice(this.consumed);
      const match = pattern.exec(text);
      if (match === null) throw new Error(this.output);
      this.consumed += match.index + match[0].length;
      return text.slice(0, match.index + match[0].length);
    });
  }

  /** The address and the process that were last printed for a member. */
  member(name: string): { url: string; pid: number } {
    const rows = [...this.output.matchAll(new RegExp(`${name} +(http\\S+) .*pid (\\d+)`, 'g'))];
    const [, url, pid] = rows.at(-1) ?? [];
    return { url: `${url}/notes`, pid: Number(pid) };
  }

  async notesOn(name: string): Promise<unknown> {
    return (await fetch(this.member(name).url)).json();
  }

  async signal(signal: NodeJS.Signals): Promise<void> {
    signalGroup(Number(this.npm.pid), signal);
    await this.closed;
  }
}
