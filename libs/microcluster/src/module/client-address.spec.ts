import { Controller, Ip, Post } from '@nestjs/common';
import { expect, it } from 'vitest';
import { UserLogins } from '../auth/users/user-logins.js';
import { RequireScope } from '../http/routing/require-scope.js';
import { injectAs } from '../test-support/inject-as.js';
import { TestApplication } from './application.fixture.js';

const PROXY = '10.0.0.9';

@Controller('items')
class Items {
  constructor(private readonly logins: UserLogins) {}

  @Post()
  @RequireScope('authenticated')
  add(): void {}

  @Post('login')
  @RequireScope('public', { audit: false })
  logIn(@Ip() source: string) {
    return this.logins.logIn({ name: 'alice', password: 'wrong' }, { source });
  }
}

async function start(trustProxy: string | boolean) {
  const started = await TestApplication.start(
    { management: { users: true, trustedProxies: [PROXY] }, servers: { web: { public: true } } },
    { controllers: [Items] },
    undefined,
    { trustProxy },
  );
  await started.bootstrap();
  const { app } = started;
  const payload = { name: 'script', scopes: ['admin'] };
  const created = await app.inject({ method: 'POST', url: '/core/1.0/api-tokens', payload });
  const send = (url: string, client: string, token: string = created.json().metadata.token) => {
    const headers = { authorization: `Bearer ${token}`, 'x-forwarded-for': client };
    const request = { method: 'POST', url, headers, remoteAddress: PROXY } as const;
    return injectAs(app.getHttpAdapter(), { listener: 'web' }, request);
  };
  const lastSource = async (): Promise<unknown> =>
    (await app.inject({ url: '/core/1.0/audit' })).json().metadata.entries[0].source;
  return Object.assign(started, { send, lastSource });
}

it.each([
  [PROXY, '198.51.100.1, 192.0.2.7', '192.0.2.7'],
  [PROXY, '192.0.2.7:4711', '192.0.2.7'],
  [true, 'control socket', PROXY],
  ['10.0.0.8', '192.0.2.7', PROXY],
  [false, '192.0.2.7', PROXY],
])('with trustProxy %s, audits a request for "%s" as from %s', async (trust, header, source) => {
  await using started = await start(trust);
  expect((await started.send('/items', header)).statusCode).toBe(201);
  await expect.poll(started.lastSource).toBe(source);
});

it('limits the failed attempts of each client behind a trusted proxy separately', async () => {
  await using started = await start(PROXY);
  const guess = async (client: string) => (await started.send('/items', client, 'x')).statusCode;
  for (let count = 0; count < 30; count += 1) await guess('192.0.2.7');
  expect([await guess('192.0.2.7'), await guess('192.0.2.8')]).toEqual([429, 401]);
});

it("takes a dual-stack socket's form of an IPv4 address for that address in a login", async () => {
  await using started = await start(PROXY);
  await started.send('/items/login', '::ffff:192.0.2.7');
  await expect.poll(started.lastSource).toBe('192.0.2.7');
});
