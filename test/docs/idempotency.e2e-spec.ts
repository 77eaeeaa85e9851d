/** Runs the `Idempotency-Key` recipe of "Retry safely" on three members. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import { eventually } from '../support/eventually.js';
import { blocksBelow } from './document.js';
import { Sandbox } from './sandbox.js';

const TIMEOUT_MS = 60_000;
let sandbox: Sandbox;
let cluster: DaemonCluster;
let servers: string[];

beforeAll(async () => {
  sandbox = await Sandbox.create();
  const [recipe] = await blocksBelow(
    'docs/develop/retry-safely.md',
    '## Accept an `Idempotency-Key`',
  );
  await sandbox.addSource(recipe.text);
  const program = join(sandbox.directory, 'main.mjs');
  await copyFile(new URL('idempotency.fixture.mjs', import.meta.url), program);
  const { code, output } = await sandbox.run('npx tsc');
  if (code !== 0) throw new Error(output);
  cluster = await DaemonCluster.prepare(3, { program });
  servers = await freeAddresses(3);
  for (const [at, member] of cluster.members.entries()) {
    Object.assign(member.nextEnvironment, { NAME: member.name, HTTP_ADDRESS: servers[at] });
  }
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.member(1).bootstrap();
  for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
  await cluster.settled();
}, 4 * TIMEOUT_MS);

afterAll(async () => {
  await cluster?.close();
  await sandbox[Symbol.asyncDispose]();
});

async function post(at: number, key: string | undefined, body: object, user?: object) {
  const response = await fetch(`http://${servers[at % 3]}/notes`, {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      ...(key !== undefined && { 'idempotency-key': key }),
      ...(user && { 'x-user': JSON.stringify(user) }),
    },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return { status: response.status, text: await response.text() };
}

/** Tries the members in turn, beginning with the one at `at`. */
function retried(at: number, key: string, body: object) {
  return eventually('a response', TIMEOUT_MS, async () => {
    const response = await post(at++, key, body);
    if (response.status >= 500) throw new Error(response.text);
    return response;
  });
}

const sql = (query: string) => cluster.member(1).control('sql', query);
async function count(text: string): Promise<number> {
  return (await sql(`SELECT text FROM notes WHERE text = '${text}'`)).split(text).length - 1;
}

it('runs concurrent requests with one key once, and gives all the same response', async () => {
  const responses = await Promise.all(
    Array.from({ length: 12 }, (_, at) => post(at, 'a', { text: 'once' })),
  );
  expect(responses).toEqual(responses.map(() => ({ status: 201, text: '{"id":1,"text":"once"}' })));
  expect(await count('once')).toBe(1);
});

it('repeats an empty response', async () => {
  for (const at of [0, 1]) {
    expect(await post(at, 'b', { text: 'empty', action: 'nothing' })).toEqual({
      status: 201,
      text: '',
    });
  }
  expect(await count('empty')).toBe(1);
});

it('rejects a key for another request, and a key that is empty or too long', async () => {
  expect((await post(0, 'a', { text: 'other' })).status).toBe(422);
  for (const key of ['', 'k'.repeat(256)])
    expect((await post(0, key, { text: 'other' })).status).toBe(400);
  expect(await count('other')).toBe(0);
});

it('keeps the keys of users apart, and fails if a user has no ID', async () => {
  for (const id of [1, 'ann', 1, 'ann']) await post(0, 'a', { text: 'personal' }, { id });
  expect((await post(0, 'a', { text: 'personal' }, { sub: 'bob' })).status).toBe(500);
  expect(await count('personal')).toBe(2);
});

it('runs every request without a key', async () => {
  for (const at of [0, 1]) await post(at, undefined, { text: 'keyless' });
  expect(await count('keyless')).toBe(2);
});

it('stores neither the writes nor the key of a handler that fails', async () => {
  expect((await post(0, 'c', { text: 'corrected', action: 'fail' })).status).toBe(409);
  expect((await post(1, 'c', { text: 'corrected' })).status).toBe(201);
  expect(await count('corrected')).toBe(1);
});

it('forgets expired keys', async () => {
  await sql('UPDATE idempotency_keys SET expires_at = expires_at - 86401');
  expect((await post(0, 'a', { text: 'later' })).status).toBe(201);
  expect(await sql("SELECT 'keys: ' || count(*) AS n FROM idempotency_keys")).toContain('keys: 1');
});

it.each([
  ['the leader', 'before', ''],
  ['the leader', 'after', ' after the commit'],
  ['a follower', 'before', ''],
  ['a follower', 'after', ' after the commit'],
])('writes once if %s is killed %s the commit', async (role, moment, suffix) => {
  const leader = await cluster.leader();
  const victim = role === 'the leader' ? leader : cluster.members.find((it) => it !== leader);
  const text = `${role} ${moment}`;
  const response = await retried(cluster.members.indexOf(victim), text, {
    text,
    action: victim.name + suffix,
  });
  expect(response).toEqual({ status: 201, text: expect.stringContaining(text) });
  expect(await victim.exit()).toMatchObject({ signal: 'SIGKILL' });
  await victim.gone();
  await victim.start();
  await cluster.settled();
  expect(await count(text)).toBe(1);
});
