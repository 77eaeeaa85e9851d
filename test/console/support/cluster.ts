/** Real members that serve the console over TLS, and their login links. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import { DaemonCluster } from '../../support/cluster.js';
import type { Daemon } from '../../support/daemon.js';

export interface LoginOptions {
  /** The name in the audit log. Default: `alice`. */
  readonly name?: string;
  /** A preset, or scopes with commas between them. Default: `admin`. */
  readonly scopes?: string;
}

/** The link that `microctl console` prints on any daemon. */
export async function loginLink(member: Daemon, options: LoginOptions = {}): Promise<string> {
  const { name = 'alice', scopes = 'admin' } = options;
  const output = await member.control('console', '--name', name, '--scopes', scopes);
  const link = /https?:\/\/\S+#code=\S+/.exec(output)?.[0];
  if (link === undefined) throw new Error(`microctl console printed no link:\n${output}`);
  return link;
}

/** Three voters `c1` to `c3` of `microd --services`, and a spare daemon `c4` that is not started. */
export class ConsoleCluster implements AsyncDisposable {
  readonly members: readonly Daemon[];
  readonly spare: Daemon;

  private constructor(
    private readonly daemons: DaemonCluster,
    private readonly addresses: ReadonlyMap<Daemon, string>,
  ) {
    this.members = daemons.members.slice(0, 3);
    this.spare = daemons.member(4);
  }

  static async form(): Promise<ConsoleCluster> {
    const daemons = await DaemonCluster.prepare(4, { args: ['--services'] });
    const addresses = new Map<Daemon, string>();
    for (const daemon of daemons.members) {
      const address = await freeAddress();
      addresses.set(daemon, address);
      daemon.nextArguments.push('--console-address', address);
    }
    const cluster = new ConsoleCluster(daemons, addresses);
    try {
      await Promise.all(cluster.members.map((member) => member.start()));
      await cluster.member(1).bootstrap();
      for (const joiner of cluster.members.slice(1)) await daemons.join(joiner);
      await cluster.settled();
      return cluster;
    } catch (error) {
      await daemons.close();
      throw error;
    }
  }

  /** A temporary folder, which is deleted with the cluster. */
  get directory(): string {
    return this.daemons.directory;
  }

  /** The member with the given number, counted from 1 like the names. */
  member(number: number): Daemon {
    return this.daemons.member(number);
  }

  leader(running: readonly Daemon[] = this.members): Promise<Daemon> {
    return this.daemons.leader(running);
  }

  /** Waits until the cluster consists of three online voters. */
  async settled(): Promise<void> {
    await this.daemons.until(
      'three online voters',
      (rows) =>
        rows.length === 3 && rows.every((row) => row.status === 'ONLINE' && row.role === 'voter'),
    );
  }

  /** Starts the members that an earlier test has stopped. */
  async restore(): Promise<void> {
    const stopped = this.members.filter((member) => !member.isRunning());
    await Promise.all(stopped.map((member) => member.start()));
    await this.settled();
  }

  /** The URL of a member's console. It ends with a slash. */
  urlOf(member: Daemon): string {
    return `https://${this.addresses.get(member)}/`;
  }

  /** The link that `microctl console` prints on a member. */
  loginLink(member: Daemon, options?: LoginOptions): Promise<string> {
    return loginLink(member, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.daemons.close();
  }
}
