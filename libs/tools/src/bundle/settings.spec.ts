import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { readProject } from '../project.js';
import { folderWith } from './folder.fixture.js';
import { shippingSettings } from './settings.js';

async function settingsOf(manifest: object, files = {}) {
  const folder = folderWith({ 'package.json': { name: '@acme/notes', ...manifest }, ...files });
  return shippingSettings(await readProject(folder));
}

describe('shippingSettings', () => {
  it("uses the project's command line if it has one", async () => {
    expect(await settingsOf({})).toMatchObject({ name: 'notes', cli: undefined });
    expect(await settingsOf({}, { 'dist/cli.js': '' })).toMatchObject({ cli: 'dist/cli.js' });
  });

  it('does not repeat a private key that is listed as an update key', async () => {
    const { privateKey } = generateKeyPairSync('ed25519');
    const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
    const line = pem.split('\n')[1];
    for (const key of [pem, line, `ed25519:${line}`]) {
      const error = await settingsOf({ microcluster: { updateKeys: [key] } }).catch(String);
      expect(error).toContain('this is a private key');
      expect(error).not.toContain(line.slice(-20));
    }
  });

  it.each([
    [{ name: 'My App' }, 'cannot be the name of a program'],
    [{ assets: ['a/../../b'] }, 'inside the project'],
    [{ assets: ['./'] }, 'inside the project'],
    [{ main: '/main.js' }, 'inside the project'],
    [{ external: ['../x'] }, 'Expected a package name'],
    [{ depends: ['curl\nEssential: yes'] }, 'Expected a Debian package'],
    [{ asset: [] }, 'Unrecognized key: "asset"'],
  ])('rejects %j', async (microcluster, message) => {
    await expect(settingsOf({ microcluster })).rejects.toThrow(message);
  });
});
