/** Floods of wrong passwords. */
import { MANAGEMENT_LISTENER } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client, PASSWORD, UsersApplication } from './protected-application.js';

const LOG_IN = 'POST /core/1.0/sessions';

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  const daemon = { management: { trustedProxies: ['198.51.100.0/24'] } };
  cluster = await TestCluster.create(UsersApplication, { members: 1, daemon });
  client = new Client(cluster.member(1));
});

afterAll(() => cluster.close());

describe('a login', () => {
  it('is limited by address, also for concurrent guesses, while other addresses can log in', async () => {
    await client.addUser('guessed', 'viewer');
    const guess = (password: string) =>
      client.send(undefined, LOG_IN, { name: 'guessed', password }, '192.0.2.66');

    const responses = await Promise.all(Array.from({ length: 200 }, () => guess('wrong')));

    expect(responses.filter(({ statusCode }) => statusCode !== 429)).toHaveLength(10);
    expect(await guess(PASSWORD)).toMatchObject({
      statusCode: 429,
      headers: { 'retry-after': '60' },
    });
    expect(await client.grantsOf(await client.logIn('guessed'))).toEqual(['viewer']);
  });

  it('waits for its turn instead of counting as a failure', async () => {
    await client.addUser('busy', 'viewer');
    const login = { name: 'busy', password: PASSWORD };

    const responses = await Promise.all(
      Array.from({ length: 17 }, () => client.send(undefined, LOG_IN, login, '192.0.2.67')),
    );

    expect(responses.filter(({ statusCode }) => statusCode === 200)).toHaveLength(16);
    expect(responses.at(-1)?.json().error).toContain('Too many simultaneous logins');
  });

  it.each([
    ['the client behind a trusted proxy', '198.51.100.7', 200, '203.0.113.2'],
    ['the address of any other proxy', '192.0.2.68', 429, '192.0.2.68'],
  ])('is limited by %s', async (_name, remoteAddress, status, source) => {
    const name = `proxied-${status}`;
    await client.local('POST /core/1.0/users', { name, scopes: ['viewer'], password: PASSWORD });
    const logIn = (password: string, forwarded: string) =>
      client.member.inject({
        listener: MANAGEMENT_LISTENER,
        method: 'POST',
        url: '/core/1.0/sessions',
        payload: { name, password },
        headers: { 'x-forwarded-for': forwarded },
        remoteAddress,
      });
    await logIn(PASSWORD, '203.0.113.2');
    for (let count = 0; count < 10; count++) await logIn('wrong', `10.9.9.${count}, 203.0.113.1`);

    expect((await logIn(PASSWORD, '203.0.113.1')).statusCode).toBe(429);
    expect((await logIn(PASSWORD, '203.0.113.2')).statusCode).toBe(status);
    const { entries } = await client.local(`GET /core/1.0/audit?actor=${name}`);
    expect(entries[0]).toMatchObject({ source });
  });

  it('is limited by name and in its backlog, except for a browser that has logged in before', async () => {
    await client.addUser('flooded', 'viewer');
    const login = { name: 'flooded', password: PASSWORD };
    const { device_token } = await client.metadata(undefined, LOG_IN, login);
    const flood = () =>
      Array.from({ length: 100 }, () =>
        client.status(undefined, LOG_IN, { ...login, password: 'wrong' }),
      );

    const [first, known] = await Promise.all([
      Promise.all(flood()),
      client.status(undefined, LOG_IN, { ...login, device_token }),
    ]);
    expect(first.filter((status) => status === 401).length).toBeLessThanOrEqual(16);
    expect(first).toContain(503);
    expect(known).toBe(200);

    expect(await Promise.all(flood())).toContain(429);
    const forged = { ...login, password: 'wrong', device_token: 'forged' };
    expect(
      await Promise.all([1, 2, 3].map(() => client.status(undefined, LOG_IN, forged))),
    ).toContain(429);
    expect(await client.status(undefined, LOG_IN, { ...login, device_token })).toBe(200);
  });
});
