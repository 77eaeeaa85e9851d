/** What a session with the preset `viewer` can see. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect } from 'vitest';
import { catalog } from '../../conformance/catalog.js';
import type { Daemon } from '../../support/daemon.js';
import { it, redeem, visit } from '../support/harness.js';
import { everyPage } from '../support/pages.js';
import { RecordingProxy } from '../support/proxy.js';

describe('A viewer', () => {
  it('gets no secret and no application data in any response, and is offered no action', async ({
    cluster,
    page,
  }) => {
    const member = cluster.member(1);
    await using proxy = await RecordingProxy.start(cluster.urlOf(member));
    await redeem(page, proxy.relocate(await cluster.loginLink(member, { scopes: 'viewer' })));
    const { authorization = '' } = await (await page.waitForRequest(/overview$/)).allHeaders();
    // The secrets are created while the event stream is open.
    await expect.poll(() => proxy.streams).toHaveLength(1);
    const secrets = await createSecrets(member);

    const seen: string[] = [];
    for await (const name of everyPage(page)) {
      seen.push(name);
      expect(await page.getByRole('alert').allInnerTexts(), name).toEqual([]);
    }
    expect(seen.filter((name) => /^(Data|Access)|Audit/.test(name))).toEqual([]);
    await visit(page, 'Members');
    await expect(page.getByRole('table', { name: 'Members' })).toShow('c3');
    expect(await page.getByRole('button', { name: /Add|Remove|Transfer/ }).count()).toBe(0);
    for (const { method, sent } of catalog) {
      if (method !== 'GET' || sent.startsWith('/core/1.0/events?') || sent.endsWith('/events'))
        continue;
      await (await fetch(proxy.url + sent.slice(1), { headers: { authorization } })).text();
    }

    const leaks = proxy.exchanges.flatMap(({ path, text }) =>
      Object.entries(secrets)
        .filter(([, secret]) => text.includes(secret))
        .map(([name]) => `${path} contains ${name}`),
    );
    expect(leaks).toEqual([]);
    const allowed = proxy.exchanges.filter(({ status }) => status === 200).map(({ path }) => path);
    expect(allowed).toEqual(expect.arrayContaining(['/core/1.0/cluster', '/core/1.0/doctor']));
  });
});

async function createSecrets(member: Daemon): Promise<Record<string, string>> {
  const post = async (path: string, body: unknown): Promise<Record<string, string>> => {
    const { status, error, metadata } = await member.request('POST', path, body);
    expect(status, error).toBeLessThan(300);
    return metadata as Record<string, string>;
  };
  const joinToken = await member.issueToken('not-for-viewers');
  const grant = { name: 'not-for-viewers', scopes: ['admin'] };
  const { token = '' } = await post('/core/1.0/api-tokens', grant);
  const { code = '' } = await post('/core/control/login-links', grant);
  await post('/1.0/items', { name: 'confidential-item' });
  const secrets: Record<string, string> = {
    'a join token': joinToken,
    "a join token's secret": JSON.parse(Buffer.from(joinToken, 'base64').toString()).secret,
    'an API token': token.slice(-24),
    'a login code': code.slice(-24),
    'a row of the application': 'confidential-item',
  };
  const keys = (await readdir(member.stateDir, { recursive: true })).filter((file) =>
    file.endsWith('.key'),
  );
  expect(keys).toEqual(expect.arrayContaining(['cluster.key', 'server.key']));
  for (const file of keys) {
    // The end of the first line is past the fixed header, and before the public part of the key.
    const [, firstLine = ''] = (await readFile(join(member.stateDir, file), 'utf8')).split('\n');
    secrets[file] = firstLine.slice(-16);
  }
  return secrets;
}
