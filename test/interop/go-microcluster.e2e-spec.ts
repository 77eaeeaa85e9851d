/**
 * Mixed clusters of Nest members and Go members. Each kind bootstraps, joins, leads, removes and recovers the other,
 * serves the other's `microctl`, and takes over its state directories (docs/operate/take-over-from-go.md).
 */
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import {
  clusterMembersSchema,
  serverSchema,
} from '../../libs/microcluster/src/protocol/schemas.js';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { runProgram, testProgram } from '../support/programs.js';
import { GoDaemon, goControl, missingMicrocluster } from './go-microcluster.js';

const TIMEOUT_MS = 120_000;
const TEST_TIMEOUT_MS = 900_000;

type Kind = 'ours' | 'Go';
const other = (kind: Kind): Kind => (kind === 'ours' ? 'Go' : 'ours');

/** One state directory, on which either kind of daemon can run. */
class Member {
  readonly #go: GoDaemon;

  constructor(
    readonly daemon: Daemon,
    private kind: Kind,
  ) {
    this.#go = new GoDaemon(daemon);
  }

  get name(): string {
    return this.daemon.name;
  }

  start(kind = this.kind): Promise<void> {
    this.kind = kind;
    return kind === 'Go' ? this.#go.start() : this.daemon.start();
  }

  async stop(): Promise<void> {
    if (this.kind === 'Go') return this.#go.stop();
    const { code } = await this.daemon.stop();
    if (code !== 0)
      throw new Error(`${this.name} did not stop cleanly\n${await this.daemon.log()}`);
  }

  destroy(): Promise<void> {
    return this.#go.destroy();
  }
}

/** Runs one kind of `microctl` against either kind of daemon. Rejects if it fails. */
async function control(
  kind: Kind,
  { daemon }: Member,
  args: readonly string[],
  input = '',
): Promise<string> {
  if (kind === 'Go') return goControl(daemon, args, input);
  // Go's program has no such flag.
  const yes = args[1] === 'remove' ? ['--yes'] : [];
  const argv = ['--state-dir', daemon.stateDir, ...args, ...yes];
  const { code, out, err } = await runProgram('microctl', argv, process.env, input);
  if (code !== 0) throw new Error(`microctl ${args.join(' ')}: ${err}\n${await daemon.log()}`);
  return out;
}

const bootstrap = (member: Member, by: Kind) =>
  control(by, member, ['init', member.name, member.daemon.address, '--bootstrap']);

async function addMember(joiner: Member, through: Member, by: Kind): Promise<void> {
  const token = (await control(by, through, ['tokens', 'add', joiner.name])).trim();
  const { name, address } = joiner.daemon;
  await control(other(by), joiner, ['init', name, address, '--token', token]);
}

async function table({ daemon }: Member) {
  const { status, error, metadata } = await daemon.request('GET', '/core/1.0/cluster');
  if (status !== 200) throw new Error(error);
  return clusterMembersSchema.parse(metadata) ?? [];
}

/** Waits until the member lists exactly these members, all online, with the full number of voters. */
async function settled(via: Member, names: readonly string[]): Promise<void> {
  await eventually(`${names.join(', ')} to be online`, TIMEOUT_MS, async () => {
    const rows = await table(via);
    expect(rows.map(({ name, status }) => `${name} ${status}`).toSorted()).toEqual(
      names.map((name) => `${name} ONLINE`),
    );
    const voters = rows.filter(({ role }) => role === 'voter').length;
    expect(voters).toBeGreaterThanOrEqual(names.length < 3 ? 1 : 3);
  });
}

async function write(by: Kind, member: Member, text: string): Promise<void> {
  await eventually(`a write of "${text}"`, TIMEOUT_MS, () =>
    control(by, member, ['sql', `INSERT OR IGNORE INTO kept (text) VALUES ('${text}')`]),
  );
}

async function kept(by: Kind, member: Member): Promise<readonly string[]> {
  const shown = await control(by, member, ['sql', 'SELECT text FROM kept ORDER BY text']);
  return [...shown.matchAll(/row \d+/g)].map(([text]) => text);
}

/** Runs the common operator commands on a member, with one kind of `microctl`. */
async function operate(by: Kind, member: Member): Promise<void> {
  const run = (...args: string[]) => control(by, member, args);
  expect(await run('cluster', 'list')).toContain(member.daemon.address);
  // Before 3.1.3, Go's `describe` only has subcommands.
  expect(await run('describe')).toMatch(by === 'Go' ? /^Usage:|name/m : member.name);
  expect(await run('sql', '.schema')).toContain('core_cluster_members');
  await run('tokens', 'add', 'guest');
  expect(await run('tokens', 'list')).toContain('guest');
  await run('tokens', 'revoke', 'guest');
  expect(await run('tokens', 'list')).not.toContain('guest');
}

/** Go's example declares no server with its own listener, so the addresses can only be stored in the member's file. */
async function storeServers(member: Member): Promise<object> {
  const [one, two] = await freeAddresses(2);
  const servers = { one: { address: one }, two: { address: two } };
  const { name, address, stateDir } = member.daemon;
  await member.stop();
  await writeFile(join(stateDir, 'daemon.yaml'), JSON.stringify({ name, address, servers }));
  await member.start();
  return servers;
}

const storedServers = async ({ daemon }: Member) =>
  (await daemon.request('GET', '/core/1.0/daemon/servers')).metadata;

const withHostName = ({ daemon }: Member) => daemon.address.replace('127.0.0.1', 'localhost');
const LITERAL_REQUIRED = 'a cluster with Go members needs literal addresses';

const missing = missingMicrocluster();

describe.skipIf(missing !== undefined)(`with Go Microcluster (${missing ?? 'found'})`, () => {
  const program = testProgram('test/upgrades/application');
  /** Gives our application the schema version and API extensions of the Go application. */
  let env: Record<string, string>;
  /** The CREATE statements of the tables that the Go application's hooks write to. */
  let tables: readonly string[];
  const cleanups: (() => Promise<unknown>)[] = [];

  afterEach(cleanUp);

  async function cleanUp(): Promise<void> {
    for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
  }

  async function prepare(...kinds: Kind[]): Promise<Member[]> {
    const cluster = await DaemonCluster.prepare(kinds.length, { program, env });
    cleanups.push(() => cluster.close());
    const members = kinds.map((kind, at) => new Member(cluster.member(at + 1), kind));
    cleanups.push(() => Promise.all(members.map((member) => member.destroy())));
    await Promise.all(members.map((member) => member.start()));
    return members;
  }

  /** Forms a cluster. The first member's kind of `microctl` issues the tokens. */
  async function form(...kinds: [Kind, ...Kind[]]): Promise<Member[]> {
    const members = await prepare(...kinds);
    const [first, ...joiners] = members;
    if (first === undefined) throw new Error('there are no members');
    await bootstrap(first, kinds[0]);
    if (kinds[0] === 'ours') {
      for (const statement of tables) await control('ours', first, ['sql', statement]);
    }
    for (const joiner of joiners) await addMember(joiner, first, kinds[0]);
    await control('ours', first, ['sql', 'CREATE TABLE kept (text TEXT UNIQUE)']);
    await write('ours', first, 'row 1');
    return members;
  }

  beforeAll(async () => {
    env = {};
    const [alone] = await prepare('Go');
    if (alone === undefined) throw new Error('there is no member');
    await bootstrap(alone, 'Go');
    const { metadata } = await alone.daemon.request('GET', '/core/1.0');
    const extensions = serverSchema.parse(metadata).extensions ?? [];
    const [row] = await table(alone);
    env = {
      RELEASE: String(row?.schema_external_version),
      EXTENSIONS: extensions.filter((name) => !name.startsWith('internal:')).join(','),
    };
    const schema = await control('ours', alone, ['sql', '.schema']);
    tables = schema.match(/^CREATE TABLE extended_[^;]*;/gm) ?? [];
    await cleanUp();
  });

  it.each(['Go', 'ours'] as const)(
    'members of the other kind join a cluster that %s bootstrapped, lead it, and remove its first member',
    { timeout: TEST_TIMEOUT_MS },
    async (kind) => {
      const [founder, second, third] = await form(kind, other(kind), other(kind));
      if (!founder || !second || !third) throw new Error('there are three members');
      await settled(founder, ['c1', 'c2', 'c3']);
      for (const by of ['ours', 'Go'] as const) {
        for (const member of [founder, second]) await operate(by, member);
      }

      await founder.stop();
      await write(kind, second, 'row 2');
      await founder.start();
      await settled(third, ['c1', 'c2', 'c3']);
      expect(await kept(other(kind), founder)).toEqual(['row 1', 'row 2']);

      await control(kind, second, ['cluster', 'remove', founder.name]);
      await settled(second, ['c2', 'c3']);
      await write(kind, third, 'row 3');
      expect(await kept(kind, second)).toEqual(['row 1', 'row 2', 'row 3']);
    },
  );

  it.each(['Go', 'ours'] as const)(
    'a member with a host name cannot join a mixed cluster that %s leads',
    { timeout: TEST_TIMEOUT_MS },
    async (kind) => {
      const members = await form(kind, other(kind));
      const [joiner] = await prepare('ours');
      if (!joiner) throw new Error('there is a joiner');
      const token = await members[0]?.daemon.issueToken('named');
      const init = (address: string) =>
        control('ours', joiner, ['init', 'named', address, '--token', token ?? '']);
      await expect(init(withHostName(joiner))).rejects.toThrow(LITERAL_REQUIRED);
      await init(joiner.daemon.address);
    },
  );

  it.each(['Go', 'ours'] as const)(
    'a PATCH of the configuration replaces the whole map of servers (%s)',
    { timeout: TEST_TIMEOUT_MS },
    async (kind) => {
      const [member] = await form(kind);
      if (!member) throw new Error('there is a member');
      const servers = await storeServers(member);
      const patch = async (body: object) => {
        const { status } = await member.daemon.request('PATCH', '/core/1.0/daemon/config', body);
        return [status, await storedServers(member)];
      };
      expect(await patch({ 'failure-domain': 3 })).toEqual([200, servers]);
      expect(await patch({ servers })).toEqual([400, servers]);
      expect(await patch({ servers: {} })).toEqual([200, {}]);
    },
  );

  it(
    'a Go member rejects a change of one server and a forwarded command, and keeps its servers',
    { timeout: TEST_TIMEOUT_MS },
    async () => {
      const [ours, go] = await form('ours', 'Go');
      if (!ours || !go) throw new Error('there are two members');
      const servers = await storeServers(go);
      await expect(control('ours', go, ['cluster', 'open-server', 'one'])).rejects.toThrow(
        'This daemon does not support the command',
      );
      await expect(
        control('ours', ours, ['cluster', 'close-server', 'one', '--target', go.name]),
      ).rejects.toThrow('Go members do not support');
      expect(await storedServers(go)).toEqual(servers);
      const command = `/core/internal/commands/locks/list?target=${go.name}`;
      expect((await go.daemon.requestTls(ours.daemon, 'POST', command, {})).status).toBe(404);
    },
  );

  it(
    'a Go member cannot join a cluster with a host name',
    { timeout: TEST_TIMEOUT_MS },
    async () => {
      const [founder, named, joiner] = await prepare('ours', 'ours', 'Go');
      if (!founder || !named || !joiner) throw new Error('there are three members');
      await bootstrap(founder, 'ours');
      const earlyToken = await founder.daemon.issueToken('c3');
      await named.daemon.join(await founder.daemon.issueToken('c2'), withHostName(named));
      const init = (token: string) =>
        control('Go', joiner, ['init', 'c3', joiner.daemon.address, '--token', token]);

      await expect(init(await founder.daemon.issueToken('late'))).rejects.toThrow(
        'ParseAddr("localhost")',
      );
      await expect(init(earlyToken)).rejects.toThrow(LITERAL_REQUIRED);
      expect((await table(founder)).map(({ name }) => name)).toEqual(['c1', 'c2']);
    },
  );

  it(
    'a Go cluster is migrated to our members in place, one at a time, and back',
    { timeout: TEST_TIMEOUT_MS },
    async () => {
      const members = await form('Go', 'Go', 'Go');
      const [first] = members;
      if (first === undefined) throw new Error('there are three members');
      const names = members.map(({ name }) => name);
      await settled(first, names);
      for (const member of members) {
        await member.stop();
        const backup = join(member.daemon.stateDir, `../${member.name}.mcb`);
        await control('ours', member, ['backup', backup]);
        await member.start('ours');
        await settled(member, names);
        await write('ours', member, `row 2 of ${member.name}`);
      }
      // The Go daemons then run with certificates that are valid from 1970 to 9999.
      expect(await control('ours', first, ['doctor'])).toContain('certificates renew --cluster');
      for (const member of members) await control('ours', member, ['certificates', 'renew']);
      await control('ours', first, ['certificates', 'renew', '--cluster']);
      expect(await control('ours', first, ['doctor'])).toBe('Nothing is wrong with 3 members.\n');

      for (const member of members) {
        await member.stop();
        await member.start('Go');
        await settled(member, names);
        await write('Go', member, `row 3 of ${member.name}`);
      }
      expect(await kept('Go', first)).toHaveLength(1 + 2 * members.length);
    },
  );

  it.each(['Go', 'ours'] as const)(
    'after %s recovers from the loss of a quorum, the other kind loads the recovered data',
    { timeout: TEST_TIMEOUT_MS },
    async (kind) => {
      const [first, second, lost] = await form(kind, other(kind), kind);
      if (!first || !second || !lost) throw new Error('there are three members');
      await settled(first, ['c1', 'c2', 'c3']);
      // c2 stops first, because it rejects an archive that is behind its own log.
      await second.stop();
      await Promise.all([first.stop(), lost.stop()]);

      const list = await control(kind, first, ['cluster', 'list', '--local', '--format', 'yaml']);
      const edited = list
        .split(/^(?=- )/m)
        .map((part) => (part.includes('name: c3') ? part.replace('voter', 'spare') : part));
      if (kind === 'ours') await control(kind, first, ['cluster', 'edit', '--lost', 'c3', '--yes']);
      else await control(kind, first, ['cluster', 'edit'], edited.join(''));
      const tarball = 'recovery_db.tar.gz';
      await copyFile(join(first.daemon.stateDir, tarball), join(second.daemon.stateDir, tarball));
      await Promise.all([first.start(), second.start()]);

      await write(kind, second, 'row 2');
      expect(await kept(other(kind), first)).toEqual(['row 1', 'row 2']);
      await control(other(kind), second, ['cluster', 'remove', lost.name, '--force']);
      expect((await table(first)).map(({ name }) => name).toSorted()).toEqual(['c1', 'c2']);
    },
  );
});
