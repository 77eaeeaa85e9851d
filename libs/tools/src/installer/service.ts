/** Controls and observes the daemon's service. */
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { z } from 'zod';
import { lastLines, run } from './programs.js';

const EXIT_MESSAGE = /Main process exited, code=(\w+), status=(\d+)\/(\S+)/;
/** After a crash, systemd logs one for each thread of the database process. They would hide the cause. */
const KILL_MESSAGES = /^\S+: Killing process \d+ .*/gm;
const RETRY_MS = 10_000;
const PROBE_LIMITS = { timeout: 15_000, maxBuffer: 256 * 1024 };
/** Prints the status code, and then the body. It changes its own user, after which that user cannot debug it. */
const PROBE_SCRIPT = `const [, uid, gid, socketPath, path] = process.argv;
process.setgroups([]);
process.setgid(Number(gid));
process.setuid(Number(uid));
http.get({ socketPath, path }, (response) => {
  console.log(response.statusCode);
  response.pipe(process.stdout);
});`;
const reportSchema = z.object({
  metadata: z.object({
    checks: z.array(z.object({ name: z.string(), status: z.string(), reason: z.string() })),
  }),
});

export interface FailedCheck {
  readonly name: string;
  readonly reason: string;
}

export interface Observation {
  /** Whether the daemon has told systemd that it has started. */
  readonly isActive: boolean;
  /** Changes with each start. Empty while the service is stopped. */
  readonly invocation: string;
  /** How often the daemon has exited by itself since the previous observation. */
  readonly exits: number;
}

export class Service {
  readonly unit: string;
  private restarts: number | undefined;
  private watchedSince = Date.now();

  private constructor(
    name: string,
    readonly account: { readonly uid: number; readonly gid: number },
  ) {
    this.unit = `${name}.service`;
  }

  static async find(name: string): Promise<Service> {
    const user = await run('systemctl', ['show', '--value', '--property=User', `${name}.service`]);
    const uid = Number(await run('id', ['--user', '--', user.trim() || 'root']));
    const gid = Number((await run('getent', ['group', name])).split(':')[2]);
    return new Service(name, { uid, gid });
  }

  /** Unlike a stop and a start, it keeps the units that require the service running. */
  async restartIfRunning(): Promise<void> {
    await run('systemctl', ['try-restart', '--no-block', this.unit]);
  }

  /** Does not wait, so that the installer's deadline applies. It has no effect on a running service. */
  async start(): Promise<void> {
    this.watchedSince = Date.now();
    await run('systemctl', ['start', '--no-block', this.unit]);
    this.restarts = undefined;
  }

  /** systemd counts only automatic restarts, so an operator's restart or a reboot is no exit. */
  async observe(): Promise<Observation> {
    const properties = '--property=ActiveState,InvocationID,NRestarts';
    const show = (): Promise<string> => run('systemctl', ['show', properties, this.unit]);
    // The call can fail while systemd is being upgraded, which must not cause a rollback.
    const output = await show().catch(() => setTimeout(RETRY_MS).then(show));
    const value = (key: string): string => new RegExp(`^${key}=(.*)`, 'm').exec(output)?.[1] ?? '';
    const [state, restarts] = [value('ActiveState'), Number(value('NRestarts'))];
    const exits = Math.max(0, restarts - (this.restarts ?? restarts));
    this.restarts = restarts;
    const invocation = /^(inactive|failed)$/.test(state) ? '' : value('InvocationID');
    return { isActive: /^(active|reloading)$/.test(state), invocation, exits };
  }

  /**
   * Sends the request as the service's user, because the daemon could replace its socket with a link to one of root's.
   *
   * @returns nothing if the probe passes
   */
  async failedChecks(node: string, stateDirectory: string, probe: string): Promise<FailedCheck[]> {
    const { uid, gid } = this.account;
    const target = [uid, gid, join(stateDirectory, 'control.socket'), `/core/1.0/${probe}`];
    try {
      const args = ['--disable-sigusr1', '--eval', PROBE_SCRIPT, ...target.map(String)];
      const output = await run(node, args, PROBE_LIMITS);
      if (output.startsWith('200\n')) return [];
      const { checks } = reportSchema.parse(JSON.parse(output.slice(4))).metadata;
      const failed = checks.filter(({ status }) => status !== 'ok');
      if (failed.length > 0) return failed;
    } catch {
      // The daemon is still starting, or hangs.
    }
    return [{ name: 'daemon', reason: 'it does not respond on its control socket' }];
  }

  async log(): Promise<string[]> {
    const lines = await this.journal(`--unit=${this.unit}`);
    return lastLines(lines.replaceAll(KILL_MESSAGES, ''));
  }

  /** Reads the journal, because systemd forgets the exit status when it restarts the daemon. */
  async describeExit(): Promise<string> {
    const since = `--since=@${Math.floor(this.watchedSince / 1000)}`;
    // Without `--reverse`, journalctl prints the first lines since that time instead of the last.
    const lines = await this.journal(since, '--reverse', '_PID=1', `UNIT=${this.unit}`);
    const [, code, status, signal] = EXIT_MESSAGE.exec(lines) ?? [];
    if (code === undefined) return 'has exited';
    return code === 'exited' ? `has exited with status ${status}` : `was killed by SIG${signal}`;
  }

  /** Never rejects, because a rollback must not depend on the journal. */
  private async journal(...filter: string[]): Promise<string> {
    const options = { timeout: PROBE_LIMITS.timeout };
    await run('journalctl', ['--sync'], options).catch(() => '');
    const args = ['--quiet', '--all', '--output=cat', '--lines=300', ...filter];
    return run('journalctl', args, options).catch(() => '');
  }
}
