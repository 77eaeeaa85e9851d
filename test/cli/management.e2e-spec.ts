/** `microctl --url`, the commands for credentials, and leadership transfer, on one cluster. The cases run in order. */
import { chmod, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Microcluster, RemoteMicrocluster } from '@microcluster/nest/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import { runProgram, type ProgramResult } from '../support/programs.js';
import { lostWrites, Writer } from '../support/writer.js';

let cluster: DaemonCluster;
let url: string;
let fingerprint: string;

const file = (name: string): string => join(cluster.directory, name);

/** Runs `microctl` as on another machine: without a state directory, and with the token in the file `token`. */
function remote(
  token: string,
  argv: string[],
  trust: NodeJS.ProcessEnv = { MICROCLUSTER_FINGERPRINT: fingerprint },
): Promise<ProgramResult> {
  return runProgram('microctl', ['--url', url, '--api-token-file', file(token), ...argv], trust);
}

async function admin(...argv: string[]): Promise<string> {
  const { code, out, err } = await remote('admin', argv);
  if (code !== 0) throw new Error(`microctl ${argv.join(' ')}: ${err}`);
  return out;
}

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(3);
  const [address = ''] = await freeAddresses(1);
  url = `https://${address}`;
  const first = cluster.member(1);
  first.nextArguments.push('--management-address', address);
  await Promise.all(cluster.members.map((member) => member.start()));
  await first.bootstrap();
  for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
  await cluster.settled();

  const link = await first.tryControl('console');
  fingerprint = /\b[0-9a-f]{64}\b/.exec(link.err)?.[0] ?? '';
  await writeFile(
    file('admin'),
    await first.control('api-tokens', 'create', 'admin', '--scopes', 'admin'),
  );
});
afterAll(() => cluster.close());

describe('microctl --url', () => {
  it("verifies the server by the system's CAs if it has no fingerprint", async () => {
    const system = { SSL_CERT_FILE: join(cluster.member(1).stateDir, 'management.crt') };
    const [rejected, trusted] = await Promise.all([
      remote('admin', ['waitready'], {}),
      remote('admin', ['cluster', 'list', '-f', 'csv'], system),
    ]);
    expect(rejected).toMatchObject({ code: 1, err: expect.stringContaining('--fingerprint') });
    expect(trusted.out.match(/^c\d/gm), trusted.err).toEqual(['c1', 'c2', 'c3']);
  });

  it('runs SQL, takes a backup and restores it', async () => {
    await admin('sql', "INSERT INTO items (name) VALUES ('kept')");
    await admin('backup', file('backup.mcb'));
    await cluster.member(2).request('POST', '/1.0/items', { name: 'dropped' });
    await admin('restore', file('backup.mcb'), '--yes');
    expect(await lostWrites(cluster.member(2), ['kept', 'dropped'])).toEqual(['dropped']);
  });

  it('compacts the database, and records that in the audit log', async () => {
    expect(await admin('database', 'compact')).toMatch(/^Compacted the database from [^\n]*\n$/);
    const local = new Microcluster(cluster.member(2).stateDir);
    expect(await local.compactDatabase()).toMatchObject({ pending: [] });
    expect(await admin('audit', '--actor', 'admin', '-f', 'csv')).toContain('database.compact');
  });

  it('plans a removal, and lets the doctor repair a problem', async () => {
    expect(await admin('cluster', 'remove', 'c3', '--dry-run')).toContain('Voters: 3 before');
    const key = join(cluster.member(1).stateDir, 'server.key');
    await chmod(key, 0o644);
    expect((await remote('admin', ['doctor', '--fix', '--yes'])).err).toContain('Repaired: ');
    expect((await stat(key)).mode & 0o777).toBe(0o600);
  });

  it('is limited to the scopes of a token until it is revoked, and appears in the audit log', async () => {
    const local = new Microcluster(cluster.member(1).stateDir);
    const { token } = await local.newApiToken('monitor', ['viewer'], { expireAfterMs: 3_600_000 });
    await writeFile(file('viewer'), token);
    expect((await remote('viewer', ['cluster', 'transfer-leadership'])).err).toContain('"leader"');
    const program = new RemoteMicrocluster({ url, apiToken: token, fingerprint });
    expect(await program.overview()).toMatchObject({ quorum: { members: 3 } });
    expect(await admin('audit', '--actor', 'monitor', '-f', 'csv')).toMatch(
      /^\S+,c1,monitor,api-token,leader.transfer,,denied/,
    );
    await admin('api-tokens', 'revoke', 'monitor');
    await expect(program.ready()).rejects.toMatchObject({ status: 401 });
    expect(await admin('api-tokens', 'list', '-f', 'csv')).toMatch(/^admin,admin,[^\n]*\n$/);
  });

  it('prints a login link, and lists and revokes its session', async () => {
    const local = new Microcluster(cluster.member(1).stateDir);
    const link = await admin('console', '--name', 'ops', '--scopes', 'viewer');
    expect(link).toMatch(new RegExp(`^${url}/#code=\\S+\\n$`));
    await cluster.member(1).request('POST', '/core/1.0/sessions', { code: link });
    const [name, id = ''] = (await admin('sessions', 'list', '-f', 'csv')).split(',');
    expect(name).toBe('ops');
    await admin('sessions', 'revoke', id);
    expect(await local.listSessions()).toEqual([]);
  });
});

describe('a leadership transfer', () => {
  it('works from any member, and loses no acknowledged write', async () => {
    const writers = cluster.members.map((member) => new Writer(member, member.name));
    try {
      // The leader, the successor and the third member each receive a request.
      for (let round = 0; round < 3; round += 1) {
        await Promise.all(writers.map((writer) => writer.progress(5)));
        const leader = await cluster.leader();
        const others = cluster.members.filter((member) => member !== leader);
        const through = [leader, ...others][round] ?? leader;
        const member = others[0]?.name;
        const response = await through.request('POST', '/core/1.0/leader', { member });
        expect(response).toMatchObject({ status: 200, metadata: { leader: member } });
        expect((await cluster.leader()).name).toBe(member);
      }
      await Promise.all(writers.map((writer) => writer.progress(5)));
    } finally {
      await Promise.all(writers.map((writer) => writer.stop()));
    }
    const acknowledged = writers.flatMap((writer) => writer.acknowledged);
    expect(await lostWrites(cluster.member(1), acknowledged)).toEqual([]);
  });

  it('rejects an offline voter, and chooses the other one if no name is given', async () => {
    const leader = await cluster.leader();
    const [offline, online] = cluster.members.filter((member) => member !== leader);
    await offline?.kill();
    expect(await leader.tryControl('cluster', 'transfer-leadership', `${offline?.name}`)).toEqual({
      code: 1,
      out: '',
      err: `Error: Cannot transfer leadership: "${offline?.name}" is offline or shutting down; choose ${online?.name}\n`,
    });
    expect(await leader.control('cluster', 'transfer-leadership')).toBe(
      `${online?.name} is now the leader\n`,
    );
  });
});
