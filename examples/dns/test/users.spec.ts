import { MANAGEMENT_LISTENER } from '@microcluster/nest';
import { DataSource } from 'typeorm';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { DnsCluster } from './dns-cluster.js';

let dns: DnsCluster;

beforeAll(async () => {
  dns = await DnsCluster.create(1);
  await dns.request('PUT', '/zones/home.arpa');
});

afterAll(() => dns.close());

const statusWith = async (token: string) =>
  (await dns.request('GET', '/zones', undefined, token)).statusCode;

it('lets a viewer read but not write, and stores neither the password nor the token', async () => {
  const password = await dns.setUser('alice', 'viewer');
  const token = await dns.logIn('alice', password);

  expect(await statusWith(token)).toBe(200);
  expect((await dns.request('DELETE', '/zones/home.arpa', undefined, token)).statusCode).toBe(403);
  const stored = JSON.stringify(
    await dns.member.get(DataSource).query('SELECT * FROM users, sessions'),
  );
  expect(stored).not.toContain(password);
  expect(stored).not.toContain(token);
});

it('ends a session at a logout, at a new password, and after twelve hours', async () => {
  const password = await dns.setUser('bob', 'admin');
  const [first, second] = [await dns.logIn('bob', password), await dns.logIn('bob', password)];

  await dns.request('DELETE', '/session', undefined, first);
  expect([await statusWith(first), await statusWith(second)]).toEqual([401, 200]);

  const third = await dns.logIn('bob', await dns.setUser('bob', 'admin'));
  expect([await statusWith(second), await statusWith(third)]).toEqual([401, 200]);

  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 12 * 3_600_000 });
  onTestFinished(() => void vi.useRealTimers());
  expect(await statusWith(third)).toBe(401);
});

it("shows the console's page of records to a user who has logged in with a browser", async () => {
  await dns.request('PUT', '/zones/home.arpa/records/www/A', { values: ['192.0.2.10'] });
  const password = await dns.setUser('carol', 'viewer');
  const login = await dns.request('POST', '/login', { name: 'carol', password });
  const page = { listener: MANAGEMENT_LISTENER, url: '/core/features/console/pages/records' };

  const cookie = String(login.headers['set-cookie']).split(';')[0];

  expect((await dns.member.inject({ ...page, headers: { cookie } })).body).toContain('192.0.2.10');
  expect((await dns.member.inject(page)).statusCode).toBe(401);
});

it('rejects wrong passwords, and limits the attempts', async () => {
  const statuses = new Set<number>();

  for (let attempt = 0; attempt <= 20; attempt++) {
    const login = { name: attempt % 2 === 0 ? 'root' : 'unknown', password: 'wrong' };
    statuses.add((await dns.request('POST', '/session', login)).statusCode);
  }

  expect([...statuses]).toEqual([401, 429]);
});
