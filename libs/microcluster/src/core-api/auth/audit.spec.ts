import { readdir } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { TestApplication } from '../../module/application.fixture.js';

it('records nothing without a management server, and rejects an invalid query', async () => {
  await using member = await TestApplication.start();
  await member.bootstrap();
  const payload = { query: 'CREATE TABLE changed (id INTEGER)' };

  await member.app.inject({ method: 'POST', url: '/core/control/sql', payload });

  const dump = await member.get('/core/control/sql');
  expect(dump.body).toContain('changed');
  expect(dump.body).not.toContain('core_audit_log');
  expect(await readdir(member.directory)).not.toContain('audit.json');
  const { metadata } = JSON.parse((await member.get('/core/1.0/audit')).body);
  expect(metadata).toEqual({ entries: [], next: null, complete: true });
  for (const query of ['limit=0', 'limit=1001', 'limit=x', 'before=x', 'actor=%00']) {
    expect(await member.get(`/core/1.0/audit?${query}`), query).toMatchObject({ status: 400 });
  }
});
