/** Performs the joins of a run, and records them for the membership checker. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { eventually } from '../support/eventually.js';
import type {
  MembershipHistory,
  MembershipRecords,
  TokenUse,
  ObservedJoin,
} from './checkers/membership.js';
import type { FaultCluster } from './cluster/fault-cluster.js';
import type { Member } from './cluster/member.js';

const NOTIFICATION_TIMEOUT_MS = 60_000;
const rows = z.array(z.object({ name: z.string(), address: z.string() }));

export class MembershipLog {
  private readonly tokenUses: TokenUse[] = [];
  private readonly joins: ObservedJoin[] = [];
  private readonly names = new Map<Member, string>();

  constructor(private readonly cluster: FaultCluster) {}

  /** The name under which the member joined, or tried to. */
  nameOf(member: Member): string {
    return this.names.get(member) ?? member.name;
  }

  /** @param name the name in the token, if it differs from the member's */
  async join(member: Member, token: string, name = member.name): Promise<void> {
    this.names.set(member, name);
    const { daemon } = member;
    const result = await daemon.tryJoin(token, { name, address: member.address });
    const isIn = result.code === 0;
    // A command that was killed may still have taken effect.
    const outcome = isIn ? 'ok' : result.code === null ? 'unknown' : 'failed';
    this.tokenUses.push({ token, member: member.name, outcome });
    if (!isIn) throw new Error(`${member.name} did not join: ${result.err.trim()}`);
    this.cluster.joined.add(member);
  }

  /** Joins a member while all others are up. Each serving member must be notified within a minute. */
  async joinObserved(member: Member): Promise<void> {
    const observers = this.cluster.serving.map(({ name }) => name);
    await member.daemon.start();
    await this.join(member, await this.cluster.token(member.name));
    this.joins.push({ member: member.name, observers });
    // A timeout here is not an error: the checker decides whether all members were notified.
    await eventually('all members to be notified', NOTIFICATION_TIMEOUT_MS, async () => {
      const notified = (await this.cluster.hookRuns()).filter(
        ({ hook, about }) => hook === 'newMember' && about === member.name,
      );
      if (notified.length < observers.length) throw new Error(`${notified.length} were notified`);
    }).catch(() => undefined);
  }

  /** Kills a removed member and deletes its state, so that it can start from scratch. */
  async forget(member: Member): Promise<void> {
    await member.daemon.destroy();
    const { stateDir } = member.daemon;
    const files = await readdir(stateDir).catch(() => []);
    await Promise.all(
      files.map((file) => rm(join(stateDir, file), { recursive: true, force: true })),
    );
  }

  /** Collects the history to check. Call it when the cluster is idle. */
  async history(): Promise<MembershipHistory> {
    const records = await Promise.all(this.cluster.members.map((member) => recordsOf(member)));
    const { tokenUses, joins } = this;
    return { records, tokenUses, joins, hooks: await this.cluster.hookRuns() };
  }
}

async function recordsOf(member: Member): Promise<MembershipRecords> {
  const table = rows.parse(await member.request('GET', '/core/1.0/cluster'));
  const { nodes } = await member.nodes();
  const names = new Map(table.map(({ name, address }) => [address, name]));
  const files = await readdir(join(member.daemon.stateDir, 'truststore'));
  return {
    observer: member.name,
    table: table.map(({ name }) => name),
    nodes: nodes.map(({ address }) => names.get(address) ?? address),
    trusted: files.filter((it) => it.endsWith('.yaml')).map((it) => it.slice(0, -'.yaml'.length)),
  };
}
