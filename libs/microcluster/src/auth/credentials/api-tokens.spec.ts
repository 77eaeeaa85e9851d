import { expect, it, onTestFinished, vi } from 'vitest';
import { LOCAL_ACTOR } from '../../http/access/actor.js';
import { openMember } from './credentials.fixture.js';
import { hashOf, newApiToken, newId } from './formats.js';

const STATUS = { method: 'GET', scope: 'status' };
const SQL = { method: 'POST', scope: 'sql' };
const BEYOND_STATUS = [SQL, { ...SQL, method: 'GET' }, { ...STATUS, method: 'POST' }];
const REQUEST = { name: 'ci', scopes: ['admin'] };

it('records the use of a token once an hour', async () => {
  const { apiTokens, database } = await openMember();
  const { token } = await apiTokens.create(LOCAL_ACTOR, REQUEST);
  for (const route of [STATUS, SQL, SQL]) await apiTokens.authenticate(token, route);
  expect(database.writes).toBe(2);
  const [listed] = await apiTokens.list(new AbortController().signal);
  expect(listed?.last_used_at).not.toBeNull();
});

it.each(BEYOND_STATUS)(
  'rejects %j at once if this member has missed the revocation',
  async (route) => {
    const { apiTokens, table } = await openMember();
    const { token } = await apiTokens.create(LOCAL_ACTOR, REQUEST);
    await table.removeApiToken('ci');
    await expect(apiTokens.authenticate(token, route)).rejects.toMatchObject({ status: 401 });
  },
);

it('checks concurrent tokens with one keyed read, also if they are invalid', async () => {
  const { apiTokens, database, sync } = await openMember();
  const { id, token } = await apiTokens.create(LOCAL_ACTOR, REQUEST);
  const refresh = vi.spyOn(sync, 'refresh');
  database.reads = 0;

  const results = await Promise.allSettled(
    [token, newApiToken(id), newApiToken(newId()), token].map((it) =>
      apiTokens.authenticate(it, SQL),
    ),
  );

  expect(results.map(({ status }) => status)).toEqual([
    'fulfilled',
    'rejected',
    'rejected',
    'fulfilled',
  ]);
  expect([database.reads, refresh.mock.calls.length]).toEqual([1, 0]);
});

it('applies fewer scopes at once if this member has missed the change', async () => {
  const { apiTokens, table } = await openMember();
  const { id, token } = await apiTokens.create(LOCAL_ACTOR, REQUEST);
  await table.setApiTokenScopes(id, ['viewer']);
  expect((await apiTokens.authenticate(token, SQL)).scopes).toEqual(['viewer']);
});

it('rejects a token in a cluster that has never had one', async () => {
  const { apiTokens } = await openMember();
  await expect(apiTokens.authenticate(newApiToken(newId()), SQL)).rejects.toMatchObject({
    status: 401,
  });
});

it('allows only reading the status without the database', async () => {
  const { apiTokens, database } = await openMember();
  const { token } = await apiTokens.create(LOCAL_ACTOR, REQUEST);
  const backup = await apiTokens.create(LOCAL_ACTOR, { name: 'backup', scopes: ['backup'] });
  database.isAvailable = false;
  for (const route of BEYOND_STATUS) {
    await expect(apiTokens.authenticate(token, route)).rejects.toMatchObject({ status: 503 });
  }
  expect((await apiTokens.authenticate(token, STATUS)).scopes).toEqual(['status']);
  expect((await apiTokens.authenticate(backup.token, STATUS)).scopes).toEqual([]);
  const unknown = apiTokens.authenticate(newApiToken(newId()), STATUS);
  await expect(unknown).rejects.toMatchObject({ status: 503 });
});

it('rejects an expired token, and frees its name', async () => {
  const { apiTokens, table } = await openMember();
  const id = newId();
  const token = newApiToken(id);
  const times = { created_at: 0, created_by: 'ops', expires_at: 1000 };
  await table.addApiToken({ ...REQUEST, ...times, id, hash: hashOf(token) });
  await expect(apiTokens.authenticate(token, STATUS)).rejects.toThrow(/"ci" expired at 1970/);
  const created = await apiTokens.create(LOCAL_ACTOR, REQUEST);
  expect((await table.apiTokens()).map((record) => record.id)).toEqual([created.id]);
});

it('deletes a token that has expired, but not one that only a step of the clock has expired', async () => {
  vi.useFakeTimers({ toFake: ['Date', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { apiTokens, table } = await openMember();
  const create = (name: string, seconds: number) =>
    apiTokens.create(LOCAL_ACTOR, { ...REQUEST, name, expires_in_seconds: seconds });
  await create('brief', 60);
  await create('nightly', 86_400);
  vi.advanceTimersByTime(120_000);
  await create('later', 60);
  vi.setSystemTime(Date.now() + 365 * 86_400_000);
  await create('other', 60);
  expect((await table.apiTokens()).map(({ name }) => name)).toEqual(['later', 'nightly', 'other']);
});

it('creates no token for a user who was removed after the request was authenticated', async () => {
  const { apiTokens, table } = await openMember();
  const removed = { ...LOCAL_ACTOR, owner: { id: 'gone', isLogin: true } };
  await expect(apiTokens.create(removed, REQUEST)).rejects.toMatchObject({ status: 403 });
  expect(await table.apiTokens()).toEqual([]);
});
