import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { NextSetupLinks } from './next-setup-links.js';
import { SetupCode } from './setup-code.js';

it("gives another member a new code each time, and never the label's", async () => {
  const directory = await mkdtemp(join(tmpdir(), 'setup-links-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const vendorFile = join(directory, 'label');
  const links = new NextSetupLinks({
    setup: { isEnabled: true, isOpen: async () => false },
    code: new SetupCode({ directory, vendorFile }),
    server: { url: 'https://192.0.2.9/' },
  });

  const first = await links.forPeer();
  expect(first.url).toContain('#setup=');
  expect(await links.forPeer()).not.toEqual(first);

  await writeFile(vendorFile, 'AAAA-BBBB-CCCC\n');
  expect(await links.forPeer()).toBeNull();
  expect((await links.own()).url).toContain('AAAA-BBBB-CCCC');
});
