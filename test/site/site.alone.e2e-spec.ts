/** Builds the documentation site, and uses it in Chromium. */
import { execFileSync } from 'node:child_process';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { findChromium, launchChromium } from '../../scripts/browser.mjs';
import { run } from '../../libs/engine/support/run.mjs';
import { copyPages, OUTPUT, PAGES } from '../../scripts/site/pages.mjs';
import { currentUrl, MOVED } from '../../scripts/site/redirects.mjs';
import { Sandbox } from '../docs/sandbox.js';
import { TOOLS_ARE_REQUIRED } from '../support/ci-tool.js';
import { hasHistory, PREVIOUS } from '../support/previous-release.js';
import { REPOSITORY } from '../support/programs.js';

const ORIGIN = 'http://127.0.0.1:4173';
const SEARCHES = [
  ['leader', '/docs/concepts.html'],
  ['unique constraint', '/docs/develop/add-an-endpoint.html'],
  ['backup to S3', '/docs/operate/store-backups.html'],
  ['cron', '/docs/services/schedule.html'],
  ['lost quorum', '/docs/operate/recover.html'],
  ['add a migration', '/docs/develop/add-a-migration.html'],
  ['kubernetes', '/docs/operate/run-in-containers.html'],
  ['prometheus', '/docs/operate/monitor.html'],
  ['remove a member', '/docs/operate/members.html'],
  ['rotate certificate', '/docs/operate/rotate-certificates.html'],
  ['Core API', '/docs/reference/core-api.html'],
  ['forRoot', '/docs/reference/daemon-args.html'],
  ['two nodes', '/docs/operate/choose-a-layout.html'],
  ['HTTPS', '/docs/develop/add-an-endpoint.html'],
  ['health check', '/docs/operate/monitor.html'],
  ['changelog', '/CHANGELOG.html'],
  ['systemd unit', '/docs/reference/systemd.html'],
  ['jest', '/docs/develop/test-your-application.html'],
  ['monorepo', '/docs/install.html'],
  ['change IP address', '/docs/operate/addresses.html'],
  ['reset password', '/docs/operate/users.html'],
  ['disk full', '/docs/troubleshooting.html'],
  ['API token', '/docs/operate/remote-access.html'],
  ['audit log', '/docs/reference/audit-log.html'],
  ['rollback', '/docs/operate/upgrade.html'],
  ['add a node', '/docs/operate/members.html'],
  ['floating IP', '/docs/operate/client-address.html'],
  ['docker compose', '/docs/operate/run-in-containers.html'],
  ['environment variables', '/docs/reference/environment.html'],
  ['license', '/docs/reference/engine.html'],
  ['log level', '/docs/reference/systemd.html'],
  ['power failure', '/docs/operate/disk-faults.html'],
  ['migrate from postgres', '/docs/develop/move-an-application.html'],
  ['firewall ports', '/docs/operate/deploy.html'],
  ['swagger', '/docs/develop/openapi.html'],
  ['split brain', '/docs/operate/recover.html'],
  ['RunDaemonOptions', '/api/@microcluster/nest/interfaces/RunDaemonOptions.html'],
];

beforeAll(async () => {
  const { code, output } = await run('npm', ['run', 'docs:site'], { cwd: REPOSITORY });
  if (code !== 0) throw new Error(output);
}, 900_000);

it('leaves internal exports out of the API reference', async () => {
  const read = (path: string) => readFile(join(OUTPUT, 'api', path, 'index.html'), 'utf8');

  expect(await read('')).toContain('@microcluster/services/queue');
  expect(await read('')).not.toMatch(/internal\b|testing-seam|member-process/);
  expect(await read('@microcluster/dqlite')).toContain('isDqliteError');
  expect(await read('@microcluster/dqlite')).not.toContain('isRaftFile');
});

it('groups the API index by topic, and links the pages that docstrings cite', async () => {
  const read = (path: string) => readFile(join(PAGES, 'api/@microcluster/nest', path), 'utf8');
  const [, first] = (await read('index.md')).split('\n## ');

  expect(first).toMatch(/^Module and daemon\n.*\[MicroclusterModule\].*\[runDaemon\]/s);
  expect(await read('client/index.md')).toMatch(/^## Status and diagnosis\n[^#]*\[Check\]/m);
  expect(await read('interfaces/MetricsArgs.md')).toContain(
    '[Monitor a cluster](/docs/operate/monitor.md)',
  );
});

it.skipIf(!hasHistory)(
  "keeps the link to every heading of the previous release's manual",
  async () => {
    const git = (...args: string[]) =>
      execFileSync('git', args, { cwd: REPOSITORY, encoding: 'utf8' });
    const files = git('ls-tree', '-r', '--name-only', PREVIOUS, 'docs').match(/.*\.md$/gm) ?? [];
    const released = files.flatMap((file) => {
      const page = `/${file.replace('README', 'index').replace('.md', '.html')}`;
      const text = git('show', `${PREVIOUS}:${file}`).replaceAll(/^```.*?^```$/gms, '');
      const anchors = [...text.matchAll(/^##+ (.*)/gm)].map(([, heading]) =>
        heading
          .toLowerCase()
          .replaceAll(/[^\w -]/g, '')
          .replaceAll(' ', '-'),
      );
      return [page, ...anchors.map((anchor) => `${page}#${anchor}`)];
    });

    const broken = [];
    for (const url of new Set([...released, ...Object.keys(MOVED)])) {
      const [path, anchor] = currentUrl(MOVED, url).split('#');
      const html = await readFile(join(OUTPUT, path), 'utf8').catch(() => '');
      if (!html.includes(anchor ? ` id="${anchor}"` : '<h1')) broken.push(url);
    }
    expect(released).toContain('/docs/concepts.html#glossary');
    expect(broken).toEqual([]);
  },
);

it('fails on a missing page, a missing anchor and an image from another host', async () => {
  await using repository = await Sandbox.empty();
  const markdown = `# Home
## The \`a.b()\` call, 2
{{ text }} \`{{ code }}\` <name> [anchor](#the-ab-call-2) [source](main.ts) [external](https://example.com/)
[a](missing.md) [b](README.md#missing) ![c](https://example.com/c.png)
`;
  await writeFile(join(repository.directory, 'README.md'), markdown);
  await writeFile(join(repository.directory, 'main.ts'), '');
  // The pages must be below the site's node_modules.
  const site = join(PAGES, 'broken');
  await mkdir(join(site, '.vitepress'), { recursive: true });
  copyPages(repository.directory, site);
  await writeFile(
    join(site, '.vitepress/config.mjs'),
    `import config from '../../../.vitepress/config.mjs';
export default { ...config, srcDir: '.', outDir: 'out', themeConfig: {} };`,
  );

  const { code, output } = await run(join(PAGES, '../node_modules/.bin/vitepress'), [
    'build',
    site,
  ]);
  const html = await readFile(join(site, 'out/index.html'), 'utf8');
  await rm(site, { recursive: true });

  expect(code).toBe(1);
  // The redirects to the manual are broken too, because this site lacks it.
  expect(new Set(output.match(/(?:links to|loads) (?!\/docs\/)\S+/g))).toEqual(
    new Set(['links to ./missing.html', 'links to ./#missing', 'loads https://example.com/c.png']),
  );
  expect(html).toContain('{{ text }} <code>{{ code }}</code> &lt;name&gt;');
  expect(html).toContain('source (<code>main.ts</code>)');
});

describe.skipIf(!TOOLS_ARE_REQUIRED && !(await findChromium()))('in a browser', () => {
  let browser: Browser;
  let page: Page;
  /** Errors, which include the requests that the content security policy blocks, and requests to other hosts. */
  const problems: string[] = [];

  beforeAll(async () => {
    browser = await launchChromium();
    page = await browser.newPage();
    page.on('pageerror', (error) => problems.push(error.message));
    page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
    // Playwright answers every request, so the test needs no server.
    await page.route('**', (route) => {
      const { origin, pathname } = new URL(route.request().url());
      if (origin !== ORIGIN) problems.push(route.request().url());
      return route.fulfill({
        path: join(OUTPUT, decodeURIComponent(pathname).replace(/\/$/, '/index.html')),
      });
    });
    await page.goto(ORIGIN, { waitUntil: 'networkidle' });
  });
  afterAll(() => browser.close());

  it.each(SEARCHES)('the first result for "%s" is %s', async (query, path) => {
    await page.reload({ waitUntil: 'networkidle' });
    await page.getByRole('button', { name: 'Search' }).click();
    await page.getByRole('searchbox').fill(query);

    const first = () => page.locator('a.result').first().getAttribute('href');
    await expect.poll(async () => (await first())?.split('#')[0]).toBe(path);
    expect(problems).toEqual([]);
  });

  it.each([
    ['/docs/how-to/upgrade.html#rollback', '/docs/operate/upgrade.html#rollback'],
    ['/docs/how-to/use-a-monorepo.html', '/docs/install.html#in-a-monorepo'],
    ['/docs/#contribute', '/docs/internals/index.html#contribute'],
    ['/CHANGELOG.html#review-your-routes', '/docs/upgrade-steps.html#review-your-routes'],
  ])('redirects %s to %s', async (old, current) => {
    await page.goto(ORIGIN + old, { waitUntil: 'commit' });
    await page.waitForURL(ORIGIN + current, { waitUntil: 'networkidle' });

    expect(await page.locator(new URL(page.url()).hash).isVisible()).toBe(true);
    expect(problems).toEqual([]);
  });

  it('draws every diagram', async () => {
    const files = execFileSync('git', ['grep', '-l', '^```mermaid', 'docs'], {
      cwd: REPOSITORY,
      encoding: 'utf8',
    });
    for (const file of files.trim().split('\n')) {
      await page.goto(`${ORIGIN}/${file.replace('.md', '.html')}`, { waitUntil: 'networkidle' });
      for (const figure of await page.locator('figure').all())
        await figure.locator('svg').waitFor();
    }
    expect(problems).toEqual([]);
  });

  it.each(['', 'docs/explanation/architecture.html', 'docs/reference/errors.html', 'api/'])(
    'the page /%s fits a phone, and loads nothing from other hosts',
    async (path) => {
      await page.setViewportSize({ width: 375, height: 700 });
      await page.goto(`${ORIGIN}/${path}`, { waitUntil: 'networkidle' });
      if (path.includes('architecture')) await page.locator('figure svg').waitFor();

      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(375);
      expect(problems).toEqual([]);
    },
  );
});
