import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { NextSetupLinks } from './next-setup-links.js';
import { SetupCode } from './setup-code.js';

async function start() {
  const directory = await mkdtemp(join(tmpdir(), 'setup-links-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const vendorFile = join(directory, 'label');
  const lifecycle = { name: 'ready' };
  let listener;
  const links = new NextSetupLinks({
    setup: { isEnabled: true, isOpen: async () => false },
    code: new SetupCode({ directory, vendorFile }),
    server: { url: 'https://192.0.2.9/' },
    trust: { onChange: (it) => (listener = it) },
    lifecycle,
  });
  const trustOnly = (...names) => listener(names.map((name) => ({ name })));
  return { links, vendorFile, lifecycle, trustOnly };
}

it("gives overlapping requests the same code, and never gives another member the label's", async () => {
  const { links, vendorFile } = await start();

  const first = await links.forPeer('n2');
  expect(first.url).toContain('#setup=');
  expect([await links.forPeer('n3'), await links.own()]).toEqual([first, first]);

  await writeFile(vendorFile, 'AAAA-BBBB-CCCC\n');
  expect(await links.forPeer('n2')).toBeNull();
  expect((await links.own()).url).toContain('AAAA-BBBB-CCCC');
});

it('replaces the code when a member that has it leaves, but not when this member does', async () => {
  const { links, lifecycle, trustOnly } = await start();
  const first = await links.forPeer('n2');

  trustOnly('n1', 'n2', 'n3');
  expect(await links.own()).toEqual(first);
  trustOnly('n1', 'n3');
  const second = await links.forPeer('n3');
  expect(second).not.toEqual(first);

  lifecycle.name = 'resetting';
  trustOnly();
  lifecycle.name = 'ready';
  trustOnly('n1');
  expect(await links.own()).toEqual(second);
});
