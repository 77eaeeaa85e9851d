/** What holds for the console as a whole. */
import { describe, expect } from 'vitest';
import { it, redeem } from '../support/harness.js';
import { headline } from '../support/pages.js';
import { RecordingProxy } from '../support/proxy.js';

describe('The console', () => {
  it('stays live in eight tabs, although a browser opens only six connections to a host', async ({
    cluster,
    page,
    profile,
  }) => {
    await using proxy = await RecordingProxy.start(cluster.urlOf(cluster.member(1)));
    await redeem(page, proxy.relocate(await cluster.loginLink(cluster.member(1))));
    const tabs = [page];
    while (tabs.length < 8) tabs.push(await profile.newPage());
    for (const tab of tabs) {
      await tab.goto(`${proxy.url}#/events`);
      await expect(tab.getByRole('region', { name: 'Timeline' })).toShow('c3 joined the cluster');
    }
    await expect.poll(() => proxy.streams).toHaveLength(1);

    // Another tab takes over the stream of the first.
    const [first] = proxy.streams;
    await tabs.shift()?.close();
    await expect.poll(() => proxy.streams.filter((it) => it !== first)).toHaveLength(1);
    const leader = await cluster.leader();
    const next = leader.name === 'c2' ? 'c3' : 'c2';
    await leader.control('cluster', 'transfer-leadership', next);
    for (const tab of tabs) {
      await expect(tab.getByRole('region', { name: 'Timeline' })).toShow(
        `${next} became the leader`,
      );
    }
  });

  it('shows the other panels when one fails, and loads it again on request', async ({
    page,
    logIn,
  }) => {
    const history = /\/console\/history/;
    await page.route(history, (route) => route.abort('connectionreset'));
    await logIn();

    const charts = page.getByRole('region', { name: 'Database' });
    await expect(charts.getByRole('alert')).toShow('Not available');
    await expect(headline(page)).toShow('3 of 3 members online');
    await expect(page).toBeAccessible();

    const retried = page.waitForRequest(history);
    await charts.getByRole('button', { name: 'Try again' }).click();
    await retried;
    await page.unroute(history);
    await expect(charts).toShow('Write latency');
    await expect(charts.getByRole('alert')).not.toBeVisible();
  });
});
