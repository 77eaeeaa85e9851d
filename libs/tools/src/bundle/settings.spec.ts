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
