import { generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import { publicKeyText } from '@microcluster/nest/internal/updates';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { addSystemFiles } from '../deb/system-files.js';
import { bundleCode } from './bundle-code.js';
import { FileTree } from './file-tree.js';
import { folderWith } from './folder.fixture.js';
import { rejectPrivateFiles } from './private-files.js';
import { compiledFiles } from './shipped-files.js';
import { assertNoSigningKey } from './signing-keys.js';

const [KEY, OTHER_KEY] = [0, 1].map(() => generateKeyPairSync('ed25519').privateKey);
const pemOf = (key) => key.export({ type: 'pkcs8', format: 'pem' });
const PEM = pemOf(KEY);
const FOUND = 'it contains the private key that signs updates';

async function search(content) {
  const tree = new FileTree(folderWith({ 'a-link': '-> missing' }));
  await tree.write('lib/file', content);
  await assertNoSigningKey(tree, [publicKeyText(KEY)]);
}

describe('the signing key', () => {
  it('is rejected as an asset and as a system file', async () => {
    const project = folderWith({ 'system/etc/key': PEM });
    const tree = new FileTree(folderWith());

    await expect(tree.copy(project, 'a', rejectPrivateFiles)).rejects.toThrow('a private key');
    await expect(
      addSystemFiles(tree, { project, folder: 'system', name: 'notes' }),
    ).rejects.toThrow('a private key');
  });

  it('is left out of the copied form, as are earlier packages and update files', async () => {
    vi.spyOn(console, 'warn').mockImplementation(() => {});
    onTestFinished(() => vi.restoreAllMocks());
    const dist = folderWith({ 'main.js': '', key: PEM, 'a_1_amd64.deb': '', 'out/a_1.update': '' });

    expect(await compiledFiles(dist, new Set())).toEqual([join(dist, 'main.js')]);
  });

  it.each([
    ['key.json', JSON.stringify(PEM)],
    ['key.js', `export default \`${PEM}\`;`],
    ['key.txt', PEM],
  ])('is found in the output if the code imports it from %s', async (file, content) => {
    const project = folderWith({
      'main.js': `import key from './${file}'; console.log(key);`,
      [file]: content,
    });
    const entries = { main: join(project, 'main.js') };
    const [{ code }] = await bundleCode({ project, entries, cliName: 'notesctl' });

    await expect(search(content)).rejects.toThrow(FOUND);
    await expect(search(code)).rejects.toThrow(`Cannot include lib/file: ${FOUND}`);
  });

  it.each([
    ['a large file', `${' '.repeat(2 << 20)}${PEM}`],
    ['UTF-16', Buffer.from(PEM, 'utf16le')],
    ['big-endian UTF-16', Buffer.from(PEM, 'utf16le').swap16()],
    ['a file that begins with another key', pemOf(OTHER_KEY) + PEM],
    ['a file without the PEM header', PEM.split('\n')[1]],
  ])('is found in %s', async (_, content) => {
    await expect(search(content)).rejects.toThrow(FOUND);
  });

  it.each([
    ["the key of a package's tests", pemOf(OTHER_KEY)],
    ['the prefix of a key', PEM.slice(0, 60)],
    ['its public key', publicKeyText(KEY)],
  ])('is not confused with %s', async (_, content) => {
    await expect(search(content)).resolves.toBeUndefined();
  });
});
