/** Logs in and opens every page. This is the browser test that `.ci/run` runs for every change. */
import { gzipSync } from 'node:zlib';
import { expect } from 'vitest';
import { it, redeem, visit } from './support/harness.js';
import { everyPage, headline } from './support/pages.js';
import { RecordingProxy } from './support/proxy.js';

const MAX_COMPRESSED_BYTES = 150_000;

it('every page works behind a path prefix, and the console is smaller than 150 kB compressed', async ({
  cluster,
  page,
}) => {
  await using proxy = await RecordingProxy.start(cluster.urlOf(cluster.member(1)));
  await redeem(page, proxy.relocate(await cluster.loginLink(cluster.member(1))));
  for await (const name of everyPage(page)) {
    expect(await page.getByRole('alert').allInnerTexts(), name).toEqual([]);
  }
  await page.reload();
  await expect(page.getByRole('heading', { level: 1 })).toBeVisible();
  await visit(page, 'Overview');
  await expect(headline(page)).toShow('3 of 3 members online');

  expect(proxy.strayRequests).toEqual([]);
  expect(proxy.exchanges.filter(({ status }) => status === 404)).toEqual([]);
  const files = proxy.exchanges.filter((it) => it.status === 200 && !it.path.startsWith('/core/'));
  const sizes = new Map(files.map(({ path, text }) => [path, gzipSync(text).length]));
  expect([...sizes.keys()]).toContainEqual(expect.stringMatching(/\.js$/));
  expect([...sizes.values()].reduce((a, b) => a + b)).toBeLessThan(MAX_COMPRESSED_BYTES);
});
