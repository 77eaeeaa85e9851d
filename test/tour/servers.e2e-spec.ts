/** The basic case of an additional server. `test/servers` covers the others. */
import { expect, it } from 'vitest';
import { requestServer, isClosed, Members, presentedAt } from '../servers/members.js';

it('an additional server serves only its own controllers, with a dedicated certificate', async () => {
  await using members = await Members.prepare(1, ['additional-api'], (addresses) => addresses);
  const member = members.member(1);
  const { daemon } = member;
  await daemon.start();
  const address = member.addresses['additional-api'] ?? '';
  const certificate = 'certificates/additional-api.crt';
  expect(await isClosed(address)).toBe(true);
  await daemon.bootstrap();

  expect((await presentedAt(address)).names).toContain('DNS:additional-api');
  expect((await requestServer(member, address, certificate, '/reports')).metadata).toEqual([
    'report',
  ]);
  expect((await requestServer(member, address, certificate, '/1.0/greeting')).status).toBe(404);
  expect((await requestServer(member, address, certificate, '/core/1.0')).status).toBe(404);
  const onCore = await daemon.requestTls(undefined, 'GET', '/reports');
  expect([onCore.status, onCore.error]).toEqual([404, 'not found']);
  expect((await daemon.request('GET', '/reports')).status).toBe(404);
  expect((await daemon.request('GET', '/1.0/greeting')).metadata).toBe('hello');
  expect((await daemon.request('GET', '/1.0/status')).metadata).toBe('fine');

  expect((await requestServer(member, address, certificate, '/reports/secret')).status).toBe(403);
  const trusted = await requestServer(member, address, certificate, '/reports/secret', daemon);
  expect(trusted.metadata).toBe('for members');
});
