/**
 * Simulated members that share one database. A test applies a history of events, lets the cluster settle, and examines
 * it.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { applyMigrations } from '../../src/database/migrations/apply/migrations.js';
import type { FixtureSession } from '../../src/database/sql/sqlite-session.fixture.js';
import { ReservationsTable } from '../../src/database/tables/reservations-table.js';
import type { JoinToken } from '../../src/protocol/join-token.js';
import type { KeyPair } from '../../src/state/certificates/generate.js';
import type { Tables } from '../../src/cluster/records/core-tables.js';
import { tablesOf } from '../../src/cluster/records/tables.fixture.js';
import { join, start } from './joiner.fixture.js';
import { SimulatedMember, type World } from './member.fixture.js';
import { SimulatedReplication } from './replication.fixture.js';
import { Scheduler, type Outcome } from './scheduler.fixture.js';

/** An event in a history. Members are numbered from 0. */
export type Event =
  /** One pending effect runs. */
  | { readonly kind: 'step'; readonly pick: number; readonly outcome: Outcome }
  | { readonly kind: 'join' | 'crash' | 'start' | 'elect'; readonly who: number }
  | {
      readonly kind: 'remove';
      readonly who: number;
      readonly via: number;
      readonly force: boolean;
    }
  /** Time passes, and every member's background loop runs once. */
  | { readonly kind: 'tick' };

/** In milliseconds. A few ticks exceed the grace periods after which the leader removes a failed join. */
const TICK = 20_000;
const TICKS_UNTIL_QUIET = 10;
/** In milliseconds of real time. */
const PAUSE = 20;
const SETTLE_TIMEOUT_MS = 15_000;

/** The key pairs for each name. They are generated once, because that is slow. */
export type KeyPairs = ReadonlyMap<string, readonly KeyPair[]>;

export const NAMES = ['m1', 'm2', 'm3', 'm4', 'm5'] as const;

export class SimulatedCluster {
  readonly members: readonly SimulatedMember[];
  private readonly scheduler = new Scheduler();
  private readonly world: World;
  private readonly replication: SimulatedReplication;
  private time = Date.parse('2025-01-01T00:00:00Z');
  private tokens = 0;
  private running = new Set<Promise<void>>();

  private constructor(
    private readonly session: FixtureSession,
    keyPairs: KeyPairs,
  ) {
    const used = new Map<string, number>();
    const memberAt = (address: string) => this.members.find((member) => member.address === address);
    this.replication = new SimulatedReplication((at) => memberAt(at)?.isReplicating ?? false);
    this.world = {
      scheduler: this.scheduler,
      replication: this.replication,
      transaction: (work) => session.transaction(() => work(this.tables)),
      memberAt,
      now: () => this.time,
      keyPair: (name) => {
        const count = used.get(name) ?? 0;
        used.set(name, count + 1);
        const pairs = keyPairs.get(name) ?? [];
        const pair = pairs[count % pairs.length];
        if (pair === undefined) throw new Error(`There is no key pair for ${name}`);
        return pair;
      },
      cluster: keyPairs.get('cluster')?.[0] ?? { certificate: '', privateKey: '' },
    };
    this.members = NAMES.map(
      (name, at) => new SimulatedMember(name, `10.0.0.${at + 1}:8443`, this.world),
    );
  }

  /** Forms a settled cluster of the first `size` members. */
  static async form(
    session: FixtureSession,
    keyPairs: KeyPairs,
    size: number,
  ): Promise<SimulatedCluster> {
    await applyMigrations(session, { external: [] });
    const cluster = new SimulatedCluster(session, keyPairs);
    for (const member of cluster.members.slice(0, size)) await cluster.bootstrap(member);
    await cluster.settle();
    return cluster;
  }

  private get tables(): Tables {
    return tablesOf(this.session);
  }

  /** Applies one event, and lets every operation run until its next effect. */
  async apply(event: Event): Promise<void> {
    await this.happen(event);
    await this.scheduler.settled();
  }

  private async happen(event: Event): Promise<void> {
    switch (event.kind) {
      case 'step':
        return this.scheduler.step(event.pick, event.outcome);
      case 'tick':
        return this.tick();
      case 'join': {
        const token = await this.token(this.member(event.who).name);
        return this.begin(event.who, (member) => join(this.world, member, token));
      }
      case 'remove':
        return this.begin(event.via, async (member) => {
          if (member.phase !== 'member') return;
          await member.remove(this.member(event.who).name, event.force);
        });
      case 'crash':
        return this.member(event.who).crash();
      case 'start':
        return this.start(this.member(event.who));
      case 'elect':
        return this.replication.elect(this.member(event.who).address);
    }
  }

  /** Starts all members, completes all operations, and lets time pass. */
  async settle(): Promise<void> {
    await this.pass();
    if (this.unfinished === 0) return;
    await this.finished();
    await this.pass();
  }

  /** Some operations poll for the leader in real time. This waits longer than any of their timeouts. */
  private async finished(): Promise<void> {
    const deadline = performance.now() + SETTLE_TIMEOUT_MS;
    while (this.unfinished > 0 && performance.now() < deadline) {
      await Promise.race([...this.running, pause(PAUSE)]);
      await this.scheduler.drain();
    }
  }

  private async pass(): Promise<void> {
    for (let ticks = 0; ticks < TICKS_UNTIL_QUIET; ticks += 1) {
      for (const member of this.members) if (!member.isUp) this.start(member);
      await this.scheduler.drain();
      this.tick();
      await this.scheduler.drain();
    }
  }

  /** Returns the three membership records, and the daemons that consider themselves members. */
  async records() {
    const rows = await this.tables.members.list();
    const byAddress = new Map(this.members.map(({ address, name }) => [address, name]));
    const named = (addresses: readonly string[]) =>
      addresses.map((address) => byAddress.get(address) ?? address).toSorted();
    return {
      table: rows.map(({ name }) => name),
      nodes: named(this.replication.configuration.map(({ address }) => address)),
      members: this.members.flatMap(({ name, phase }) => (phase === 'member' ? [name] : [])),
      trusting: Object.fromEntries(
        this.members
          .filter(({ phase }) => phase === 'member')
          .map(({ name, trust }) => [
            name,
            trust
              .list()
              .map((entry) => entry.name)
              .toSorted(),
          ]),
      ),
      reserved: await new ReservationsTable(this.session).list(),
      voters: this.replication.configuration.filter(({ role }) => role === 'voter').length,
    };
  }

  /** The number of unfinished operations on running members. */
  get unfinished(): number {
    return this.running.size;
  }

  private bootstrap(member: SimulatedMember): Promise<void> {
    const { name, address, identity } = member;
    const { certificate } = identity.server;
    identity.cluster = this.world.cluster;
    member.hasDatabase = true;
    member.phase = 'member';
    this.replication.join(address);
    return this.world.transaction(async ({ members }) => {
      await members.insertPending({
        name,
        address,
        certificate,
        schemaInternal: 6,
        schemaExternal: 0,
        extensions: [],
      });
      const row = await members.byName(name);
      if (row === undefined) throw new Error('no row');
      await members.recordRound([{ id: row.id, role: 'voter', heartbeat: new Date(this.time) }]);
      for (const other of this.members) {
        if (other.phase === 'member') await other.trust.replace(await members.list());
      }
    });
  }

  /** Issues a token that lists the addresses of all members, as an operator would. */
  private async token(name: string): Promise<JoinToken> {
    const secret = String((this.tokens += 1)).padStart(64, '0');
    const now = new Date(this.time);
    await this.world.transaction(async ({ tokens }) => {
      await tokens.revoke(name).catch(() => undefined);
      await tokens.issue({ name, secret, expiresAt: undefined }, now);
    });
    const joinAddresses = this.members
      .filter(({ phase }) => phase === 'member')
      .map(({ address }) => address);
    return { secret, fingerprint: '', joinAddresses };
  }

  private begin(who: number, operation: (member: SimulatedMember) => Promise<void>): void {
    const member = this.member(who);
    if (member.isUp) this.follow(member, operation(member));
  }

  private start(member: SimulatedMember): void {
    if (member.isUp) return;
    member.boot();
    this.follow(member, start(this.world, member));
  }

  private tick(): void {
    this.time += TICK;
    for (const member of this.members) {
      if (member.isUp) this.follow(member, member.round());
    }
  }

  /** Tracks an operation. It may fail, but it must finish. */
  private follow({ incarnation }: SimulatedMember, operation: Promise<void>): void {
    const settled = Promise.race([operation.catch(() => undefined), incarnation.over]);
    this.running.add(settled);
    void settled.finally(() => this.running.delete(settled));
  }

  private member(who: number): SimulatedMember {
    const member = this.members[who % this.members.length];
    if (member === undefined) throw new Error('there is no member');
    return member;
  }
}
