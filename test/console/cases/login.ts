/** Login links and the end of a session. */
import { describe, expect } from 'vitest';
import { it, redeem, visit } from '../support/harness.js';
import { headline } from '../support/pages.js';
import { RecordingProxy } from '../support/proxy.js';

describe('Login', () => {
  it('a link survives a preview, works once, and leaves the address bar', async ({
    cluster,
    page,
  }) => {
    const link = await cluster.loginLink(cluster.member(1));
    const logIn = page.getByRole('button', { name: 'Log in' });
    // A preview loads the page and runs its scripts, but clicks nothing.
    await page.goto(link);
    await expect(logIn).toBeVisible();
    expect(page.url()).not.toContain('code=');
    await expect(page).toBeAccessible();
    await page.goto('about:blank');

    await redeem(page, link);
    await expect(headline(page)).toShow('3 of 3 members online. One more can fail.');
    await page.reload();
    await expect(headline(page)).toShow('3 of 3 members online');

    await page.getByRole('button', { name: 'Log out' }).click();
    await expect(page.getByRole('main')).toShow('You have logged out');
    await page.goto(link);
    await expect(page.getByRole('main')).toShow('You have opened a login link');
    await logIn.click();
    await expect(page.getByRole('alert')).toShow('microctl console');
    await expect(page.getByRole('navigation')).not.toBeVisible();
  });

  it("another member's login page names the command, and accepts a pasted link", async ({
    cluster,
    page,
  }) => {
    await page.goto(cluster.urlOf(cluster.member(2)));
    await expect(page.getByRole('figure')).toShow('microctl console');
    await page.getByLabel('Login code').fill('not a code');
    await page.keyboard.press('Enter');
    await expect(page.getByRole('alert')).toBeVisible();
    await expect(page).toBeAccessible();
    await expect(page).toFitPhone();

    await page.getByLabel('Login code').fill(await cluster.loginLink(cluster.member(1)));
    await page.keyboard.press('Enter');
    await expect(page.getByRole('banner')).toShow('on c2');
  });

  it("names a proxy's Basic authentication as the reason for the end of a session", async ({
    cluster,
    page,
  }) => {
    await using proxy = await RecordingProxy.start(cluster.urlOf(cluster.member(1)));
    await redeem(page, proxy.relocate(await cluster.loginLink(cluster.member(1))));

    proxy.basicLogin = `Basic ${btoa('ann:secret')}`;

    await expect(page.getByRole('main')).toShow(
      'A proxy in front of the member requires its own login',
    );
  });

  it('a revocation on another member ends an open stream, and logs its user out', async ({
    cluster,
    page,
    profile,
  }) => {
    await using proxy = await RecordingProxy.start(cluster.urlOf(cluster.member(2)));
    const revoked = await profile.newPage();
    const link = await cluster.loginLink(cluster.member(2), { name: 'bob', scopes: 'viewer' });
    await redeem(revoked, proxy.relocate(link));
    await expect.poll(() => proxy.streams).toHaveLength(1);
    // The page would close its stream itself when it is logged out. This reader leaves that to the member.
    const request = await revoked.waitForRequest(/sessions\/current$/);
    const { authorization = '' } = await request.allHeaders();
    const stream = await fetch(`${proxy.url}core/1.0/events`, { headers: { authorization } });
    expect(stream.status).toBe(200);

    await redeem(page, await cluster.loginLink(cluster.member(1)));
    await visit(page, 'Access');
    await page.getByRole('button', { name: 'Revoke the session of bob' }).click();
    await expect(page.getByRole('dialog')).toShow('microctl sessions revoke');
    await page.getByRole('button', { name: 'Revoke session' }).click();

    await expect.poll(() => proxy.streams).toEqual([]);
    await expect(revoked.getByRole('main')).toShow(/revoked/);
    await expect(revoked.getByLabel('Login code')).toBeVisible();
    await stream.body?.cancel().catch(() => undefined);
  });
});
