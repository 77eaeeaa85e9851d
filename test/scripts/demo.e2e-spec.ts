import { expect, it, onTestFinished } from 'vitest';
import { type Script, startScript } from './script.js';

const startDemo = (...args: string[]) => startScript('scripts/demo.mjs', '--no-setup', ...args);

it('runs one member on the embedded engine, and cleans up', async () => {
  const demo = await startDemo('--single');
  expect(await demo.code, demo.output()).toBe(0);
  expect(demo.output()).toMatch(/"databaseOpen":false.*"databaseOpen":true/s);
  expect(demo.output()).toMatch(/✓ a queued job counted its \d+ words/);
  expect(demo.output()).toMatch(/✓ c1 completed it in attempt \d/);
  expect(demo.output()).toContain('each finished run wrote exactly one summary');
  expect(demo.output()).toContain('All files and processes were removed');
  expect(demo.files()).toEqual([]);
  expect(demo.output()).not.toContain('\u001b');
});

it.each([
  { when: 'it is interrupted', code: 130, end: ({ child }: Script) => child.kill('SIGINT') },
  { when: 'its terminal is closed', code: 130, end: ({ child }: Script) => child.kill('SIGHUP') },
  {
    when: 'its output pipe is closed',
    code: 141,
    end: ({ child }: Script) => child.stdout?.destroy(),
  },
])('cleans up when $when', async ({ code, end }) => {
  const demo = await startDemo('--single');
  await expect.poll(demo.output).toContain('its database is open');
  end(demo);
  expect(await demo.code).toBe(code);
  await expect.poll(demo.processes).toEqual([]);
  expect(demo.files()).toEqual([]);
});

it('cleans up when it is interrupted repeatedly', async () => {
  const demo = await startDemo('--single');
  await expect.poll(demo.output).toContain('its database is open');
  const interrupts = setInterval(() => demo.child.kill('SIGINT'), 1);
  onTestFinished(() => clearInterval(interrupts));
  await demo.code;
  await expect.poll(demo.processes).toEqual([]);
  expect(demo.files()).toEqual([]);
});

it('leaves the cluster running with --keep, prints a login link, and says how to stop it', async () => {
  const demo = await startDemo('--single', '--keep');
  expect(await demo.code, demo.output()).toBe(0);
  const link = new URL(/http:\S+#code=\S+/.exec(demo.output())?.[0] ?? '');
  expect(await (await fetch(link)).text()).toContain('<html');
  const login = await fetch(new URL('core/1.0/sessions', link), {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ code: link.hash.slice('#code='.length) }),
  });
  expect(login.status, await login.text()).toBe(200);

  const args = /microctl (--state-dir \S+ shutdown)/.exec(demo.output())?.[1]?.split(' ') ?? [];
  const shutdown = await startScript('dist/microctl/main.js', ...args);
  expect(await shutdown.code, shutdown.output()).toBe(0);
  await expect.poll(demo.processes).toEqual([]);
});

it('rejects an unknown option', async () => {
  const demo = await startDemo('--frobnicate');
  expect(await demo.code).toBe(1);
  expect(demo.output()).toContain('--frobnicate');
});
