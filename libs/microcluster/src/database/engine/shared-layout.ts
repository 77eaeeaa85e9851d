/** Shares the settings `voters` and `witness` through the database, so that they are also known for offline members. */
import type { DqliteApp, NodeInfo, SqlCallOptions, SqlExecutor } from '@microcluster/dqlite';
import { sameAddress } from '../../protocol/address.js';
import { DEFAULT_VOTERS } from '../../settings/setting-types.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { executorOn } from '../sql/any-connection.js';
import { CLUSTER_ROW, LayoutTable, type NodeSettings } from '../tables/layout-table.js';

export interface ClusterLayout {
  /** The target number of voters: the last one on which all members agreed. */
  readonly voters: number;
  /** The settings with which each node started last. */
  readonly nodes: readonly (NodeSettings & { readonly address: string })[];
}

/** Whether the member at `address` was a witness at its last start. */
export function isWitnessAt(
  layout: Pick<ClusterLayout, 'nodes'> | undefined,
  address: string,
): boolean {
  return layout?.nodes.some((node) => node.witness && sameAddress(node.address, address)) === true;
}

export interface SharedLayoutDeps {
  readonly args: Pick<ParsedDaemonArgs, 'voters' | 'witness' | 'timeouts' | 'logger'>;
  readonly app: Pick<DqliteApp, 'id' | 'knownMembers' | 'members'>;
  readonly sql: Pick<SqlExecutor, 'run'>;
}

/** The settings of a node without a row, such as a Go member. */
const DEFAULTS: NodeSettings = { voters: DEFAULT_VOTERS, witness: false };

/**
 * The number of voters changes only when all members have the same setting. It therefore changes once during a rolling
 * restart, whichever member leads, and a mistake on one machine changes nothing.
 */
export class SharedLayout {
  /** The rows that were read last. */
  private rows: Map<string, NodeSettings> | undefined;
  /** A repair gives the member a new node, which needs its own row. */
  private recordedId: bigint | undefined;

  constructor(private readonly deps: SharedLayoutDeps) {}

  /** Reads the layout. If the database does not respond, it returns the layout that was read last. */
  async read(signal: AbortSignal): Promise<ClusterLayout> {
    this.rows = await this.table({ signal })
      .read()
      .catch(() => this.rows);
    const members = await this.membersOfRows(signal);
    const nodes = members.map(({ id, address }) => ({ address, ...this.settingsOf(id) }));
    return { voters: this.voters, nodes };
  }

  /** Stores this member's settings, unless an earlier call has. Never rejects: the next round retries. */
  async record(signal: AbortSignal): Promise<void> {
    const { app, args } = this.deps;
    if (this.recordedId === app.id) return;
    await this.update({ signal }, async (table) => {
      const stored = this.settingsOf(app.id);
      if (stored.voters !== args.voters || stored.witness !== args.witness) {
        await this.write(table, String(app.id), { voters: args.voters, witness: args.witness });
      }
      await this.adoptAgreement(table, app.knownMembers);
      this.recordedId = app.id;
    });
  }

  /** The target number of voters for a role decision. Never rejects, because roles must be repaired in any case. */
  async votersFor(members: readonly NodeInfo[], signal: AbortSignal): Promise<number> {
    const deadlineMs = this.deps.args.timeouts.probe;
    await this.update({ signal, deadlineMs }, async (table) => {
      await this.adoptAgreement(table, members);
      await this.deleteRemoved(table, members, signal);
    });
    return this.voters;
  }

  private get voters(): number {
    return this.rows === undefined ? this.deps.args.voters : this.settingsOf(CLUSTER_ROW).voters;
  }

  /** The IDs of the nodes that have a row. */
  private get nodes(): string[] {
    return [...(this.rows?.keys() ?? [])].filter((node) => node !== CLUSTER_ROW);
  }

  private settingsOf(node: bigint | string): NodeSettings {
    return this.rows?.get(String(node)) ?? DEFAULTS;
  }

  /** Asks the leader if a row is newer than the cached members, which lack a joiner until the next round. */
  private async membersOfRows(signal: AbortSignal): Promise<readonly NodeInfo[]> {
    const { app } = this.deps;
    if (missingFrom(app.knownMembers, this.nodes).length === 0) return app.knownMembers;
    const current = await app.members(signal).catch(() => []);
    return current.length > 0 ? current : app.knownMembers;
  }

  private async adoptAgreement(table: LayoutTable, members: readonly NodeInfo[]): Promise<void> {
    const [voters, ...others] = new Set(members.map(({ id }) => this.settingsOf(id).voters));
    if (voters === undefined || others.length > 0 || voters === this.voters) return;
    await this.write(table, CLUSTER_ROW, { ...DEFAULTS, voters });
    this.deps.args.logger.log({ event: 'voters-changed', voters });
  }

  /** Reads the members again before it deletes a row, because a node may have joined since `members` was read. */
  private async deleteRemoved(
    table: LayoutTable,
    members: readonly NodeInfo[],
    signal: AbortSignal,
  ): Promise<void> {
    const { nodes } = this;
    if (missingFrom(members, nodes).length === 0) return;
    const current = await this.deps.app.members(signal);
    if (current.length > 0)
      for (const node of missingFrom(current, nodes)) await table.delete(node);
  }

  private async update(
    wait: SqlCallOptions,
    work: (table: LayoutTable) => Promise<void>,
  ): Promise<void> {
    const table = this.table(wait);
    try {
      this.rows = await table.read();
      await work(table);
    } catch (error) {
      this.deps.args.logger.verbose?.({ event: 'layout-not-updated', error });
    }
  }

  private async write(table: LayoutTable, node: string, settings: NodeSettings): Promise<void> {
    await table.write(node, settings);
    this.rows?.set(node, settings);
  }

  private table(wait: SqlCallOptions): LayoutTable {
    return new LayoutTable(
      executorOn(this.deps.sql, { ...wait, internal: true, consistency: 'leader' }),
    );
  }
}

function missingFrom(members: readonly NodeInfo[], nodes: readonly string[]): string[] {
  return nodes.filter((node) => !members.some(({ id }) => String(id) === node));
}
