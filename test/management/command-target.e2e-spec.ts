/** `microctl GROUP COMMAND --target`. Only n1 and n2 have a management server, and so an audit log. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Injectable, Module } from '@nestjs/common';
import {
  CliCommand,
  CliGroup,
  ClusterState,
  ManagementServer,
  MicroclusterError,
  MicroclusterModule,
  type CliCall,
} from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';
import { TestCluster } from '@microcluster/testing';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { runProgram, type ProgramResult } from '../support/programs.js';

/** What the commands have done, on any member. */
const effects: string[] = [];

@Injectable()
@CliGroup('disks', 'Manage disks')
class Disks {
  constructor(private readonly cluster: ClusterState) {}

  @CliCommand('list', { description: 'List', scope: 'status', readOnly: true, columns: [] })
  list(): object[] {
    return [{ member: this.cluster.name }];
  }

  @CliCommand('erase <disk>', { description: 'Erase', options: { '--quick': 'skip the check' } })
  async erase({ args: [disk], options, signal }: CliCall): Promise<string> {
    if (disk === 'broken') throw new Error('The disk is broken');
    if (disk === 'lost')
      throw new MicroclusterError('FAILED', { reason: 'No result' }, { reason: 'OUTCOME_UNKNOWN' });
    if (disk === 'slow') await once(signal, 'abort');
    effects.push(`${this.cluster.name} ${disk}`);
    return `${this.cluster.name} ${JSON.stringify(options)}`;
  }

  @CliCommand('mount', { description: 'Mount', options: { '--target <path>': 'mount point' } })
  mount({ options }: CliCall): string {
    return `${this.cluster.name} ${JSON.stringify(options)}`;
  }
}

@Module({ imports: [MicroclusterModule.forRoot({ version: '1.0.0' })], providers: [Disks] })
class DisksModule {}

type Microctl = (...args: string[]) => Promise<ProgramResult>;

let cluster: TestCluster;
let control: Microcluster;

const local: Microctl = (...args) =>
  runProgram('microctl', ['--state-dir', cluster.member(1).stateDir, ...args]);

/** Creates an API token, and returns `microctl` for n1's management server. */
async function remote(actor: string, scope: string): Promise<Microctl> {
  const { url, fingerprint } = cluster.member(1).get(ManagementServer);
  const file = join(cluster.directory, actor);
  await writeFile(file, (await control.newApiToken(actor, [scope])).token, { mode: 0o600 });
  const env = {
    MICROCLUSTER_URL: url,
    MICROCLUSTER_FINGERPRINT: fingerprint,
    MICROCLUSTER_API_TOKEN_FILE: file,
  };
  return (...args) => runProgram('microctl', args, env);
}

/**
 * Asks both members, because each also lists its own entries that are not in the table yet. The last page wins, and is
 * n1's: until n1 has stored an outcome, n2 lists the entry as it was while the command ran.
 */
async function auditOf(actor: string): Promise<string[]> {
  const pages = await Promise.all(
    [2, 1].map((number) => new Microcluster(cluster.member(number).stateDir).auditLog({ actor })),
  );
  const entries = new Map(pages.flatMap((page) => page.entries).map((it) => [it.id, it]));
  return [...entries.values()]
    .filter(({ action }) => /^(?:disks|command)\./.test(action))
    .map(({ member, action, target, outcome, detail }) =>
      [member, action, target, outcome, detail?.split(';')[0]].join(' '),
    )
    .toSorted();
}

beforeAll(async () => {
  const addresses = await freeAddresses(2);
  cluster = await TestCluster.create(DisksModule, {
    daemon: ({ number }) => ({ management: { address: addresses[number - 1] ?? 'off' } }),
  });
  control = new Microcluster(cluster.member(1).stateDir);
});
beforeEach(() => void effects.splice(0));
afterAll(() => cluster.close());

it('runs a command on the target, over the control socket', async () => {
  expect(await local('disks', 'erase', 'sda', '--quick', '--target', 'n2')).toMatchObject({
    code: 0,
    out: 'n2 {"quick":true}\n',
  });
  expect((await local('disks', 'erase', 'sdb', '--target', 'n1')).out).toBe('n1 {}\n');
  expect(effects).toEqual(['n2 sda', 'n1 sdb']);
  expect(await auditOf('local')).toEqual([
    'n1 disks.erase sda succeeded on member n2',
    'n1 disks.erase sdb succeeded on member n1',
  ]);
});

it('records each outcome once, even if the target has no audit log', async () => {
  const microctl = await remote('alice', 'commands');
  expect((await microctl('disks', 'erase', 'sda', '--target', 'n3')).out).toBe('n3 {}\n');
  expect(await microctl('disks', 'erase', 'broken', '--target', 'n2')).toMatchObject({
    code: 1,
    err: expect.stringContaining('The disk is broken'),
  });
  expect((await microctl('disks', 'erase', 'slow', '--target', 'n2', '-t', '3s')).code).toBe(1);
  expect((await microctl('disks', 'erase', 'lost', '--target', 'n2')).code).toBe(1);
  await expect.poll(() => effects).toEqual(['n3 sda', 'n2 slow']);
  expect(await auditOf('alice')).toEqual([
    'n1 disks.erase broken failed on member n2',
    'n1 disks.erase lost unknown on member n2',
    'n1 disks.erase sda succeeded on member n3',
    'n1 disks.erase slow unknown on member n2',
  ]);
});

it("needs the command's scope, and does not record a read", async () => {
  const microctl = await remote('bob', 'viewer');
  expect((await microctl('disks', 'list', '--target', 'n2', '-f', 'csv')).out).toBe('n2\n');
  expect(await microctl('disks', 'erase', 'sda', '--target', 'n2')).toMatchObject({
    code: 1,
    err: expect.stringContaining('requires the scope "commands"'),
  });
  expect(effects).toEqual([]);
  expect(await auditOf('bob')).toEqual(['n1 disks.erase sda denied on member n2']);
});

it('passes --target to a command that declares it', async () => {
  expect((await local('disks', 'mount', '--target', 'n2')).out).toBe('n1 {"target":"n2"}\n');
});

it.each([
  ['n9', 'There is no member "n9"'],
  ['', 'Pass the name of a member'],
])('rejects the target "%s"', async (target, message) => {
  expect(await local('disks', 'erase', 'sda', '--target', target)).toMatchObject({
    code: 1,
    err: expect.stringContaining(message),
  });
  expect(effects).toEqual([]);
});
