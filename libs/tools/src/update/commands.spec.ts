import { execFileSync, spawnSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { publicKeyText, verifyUpdateFile } from '@microcluster/nest/internal/updates';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { folderWith } from '../bundle/folder.fixture.js';
import { createProgram } from '../program.js';
import { readSigningInput } from './signing-input.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const PKCS8 = { type: 'pkcs8', format: 'pem' } as const;
const [OLD, NEW] = [0, 1].map(() => generateKeyPairSync('ed25519'));
const PEM = NEW.privateKey.export(PKCS8).toString();
const PUBLIC = publicKeyText(NEW.publicKey);

let folder: string;
let printed: string[];
const at = (file) => join(folder, file);

async function microcluster(...args) {
  await createProgram().parseAsync(args, { from: 'user' });
}

beforeEach(() => {
  folder = folderWith({ old: OLD.privateKey.export(PKCS8), new: PEM, notes: 'Faster.\n' });
  printed = [];
  for (const name of ['log', 'warn'] as const) {
    vi.spyOn(console, name).mockImplementation((line) => printed.push(line));
  }
  vi.stubEnv('MICROCLUSTER_SIGNING_KEY_FILE', undefined);
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

describe('update generate-key', () => {
  it('writes a key that only its owner can read, and prints how to list the public key', async () => {
    await microcluster('update', 'generate-key', at('keys/a.key'));

    const key = publicKeyText(createPrivateKey(readFileSync(at('keys/a.key'))));
    expect(statSync(at('keys/a.key')).mode & 0o777).toBe(0o600);
    expect(printed.join()).toContain(`npm pkg set "microcluster.updateKeys[]=${key}"`);
    expect(printed.join()).toContain('Keep it out of the project and its repository');
  });

  it('overwrites no file', async () => {
    await expect(microcluster('update', 'generate-key', at('new'))).rejects.toThrow('exists');
    expect(readFileSync(at('new'), 'utf8')).toBe(PEM);
  });
});

describe('the key and the notes', () => {
  it.each([
    ['a BOM and CRLF', (text) => `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['UTF-16', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
    ['big-endian UTF-16', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
  ])('may have %s', async (_, encode) => {
    writeFileSync(at('new'), encode(PEM));
    writeFileSync(at('notes'), encode('Größer\n\n- 日本語\n'));

    const { keys, notes } = await readSigningInput({ signingKey: [at('new')], notes: at('notes') });

    expect(keys.map(publicKeyText)).toEqual([PUBLIC]);
    expect(notes).toBe('Größer\n\n- 日本語');
  });

  it.each([
    [
      'it is encrypted',
      NEW.privateKey.export({ ...PKCS8, cipher: 'aes-256-cbc', passphrase: 'x' }),
    ],
    ['it is a public key', NEW.publicKey.export({ type: 'spki', format: 'pem' })],
    ['it is a public key', PUBLIC],
    [
      'its type is rsa',
      generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey.export(PKCS8),
    ],
    ['it is not a PKCS #8 private key', PEM.slice(0, 60)],
    ['it is not a PKCS #8 private key', ''],
  ])('are rejected for a key if %s (%#)', async (cause, content) => {
    writeFileSync(at('new'), content);
    await expect(readSigningInput({ signingKey: [at('new')] })).rejects.toThrow(cause);
  });

  it.each([
    ['it contains a private key', PEM],
    ['it is not UTF-8 text', Buffer.from('Größer', 'latin1')],
    ['it has more than 100000 characters', 'x'.repeat(100_001)],
  ])('are rejected for notes if %s', async (cause, content) => {
    writeFileSync(at('notes'), content);
    await expect(readSigningInput({ notes: at('notes') })).rejects.toThrow(cause);
  });

  it('are rejected if a file is missing', async () => {
    await expect(readSigningInput({ signingKey: [at('none')] })).rejects.toThrow(
      `Cannot read the signing key from "${at('none')}": the file does not exist.`,
    );
  });

  it.each([
    ['text', PEM],
    ['text in Base64', btoa(PEM)],
  ])("do not appear in the error if the key's %s is passed as the path", async (_, text) => {
    await expect(readSigningInput({ signingKey: [text] })).rejects.toThrow(
      /^Pass the path of a file with the signing key, not the text of a private key\.$/,
    );
  });
});

describe.runIf(hasDpkg)('update sign', () => {
  function build(
    file,
    { name = 'notes', version = '1.1.0', architecture = 'amd64', keys = [PUBLIC] } = {},
  ) {
    const config = {
      name,
      version,
      architecture,
      keys,
      state_directory: '',
      installer_directory: '',
    };
    const root = folderWith({
      'p/DEBIAN/control': `Package: ${name}\nVersion: ${version}\nArchitecture: ${architecture}\nMaintainer: A <a@example.com>\nDescription: Test\n`,
      ...(keys.length > 0 && { [`p/usr/share/${name}/update/config.json`]: config }),
    });
    execFileSync('dpkg-deb', ['--nocheck', '-Znone', '--build', join(root, 'p'), at(file)], {
      stdio: 'pipe',
    });
    return at(file);
  }

  async function verify(file, key, architecture = 'amd64') {
    await using handle = await open(at(file));
    return await verifyUpdateFile(handle, {
      name: 'notes',
      architecture,
      keys: [publicKeyText(key)],
    });
  }

  it('writes one file for several architectures, next to the first package', async () => {
    const packages = [build('a.deb'), build('b.deb', { architecture: 'arm64' })];
    await microcluster(
      'update',
      'sign',
      '--signing-key',
      at('new'),
      '--notes',
      at('notes'),
      ...packages,
    );

    const verified = await verify('notes_1.1.0.update', NEW.publicKey, 'arm64');
    expect(verified.manifest).toMatchObject({ version: '1.1.0', notes: 'Faster.' });
    expect(verified.package.size).toBe(statSync(packages[1]).size);
    expect(printed).toEqual([`Wrote ${at('notes_1.1.0.update')}`]);
  });

  it('takes the key from the environment, and has empty notes by default', async () => {
    vi.stubEnv('MICROCLUSTER_SIGNING_KEY_FILE', at('new'));
    await microcluster('update', 'sign', '--out', at('out'), build('a.deb'));

    expect((await verify('out/notes_1.1.0.update', NEW.publicKey)).manifest.notes).toBe('');
  });

  it('signs with every key, and warns about one that the package does not list', async () => {
    const keys = ['--signing-key', at('old'), '--signing-key', at('new')];
    await microcluster('update', 'sign', ...keys, build('a.deb'));

    for (const { publicKey } of [OLD, NEW]) await verify('notes_1.1.0.update', publicKey);
    expect(printed.filter((line) => line.startsWith('Warning'))).toEqual([
      expect.stringContaining(publicKeyText(OLD.publicKey)),
    ]);
  });

  it.each([
    [
      { name: 'dns', architecture: 'arm64' },
      'b.deb is dns 1.1.0. Pass the packages of one release',
    ],
    [{ version: '1.2.0', architecture: 'arm64' }, 'b.deb is notes 1.2.0. Pass the packages of one'],
    [{}, 'b.deb are both for amd64'],
    [{ architecture: 'arm64', keys: [] }, 'b.deb has no installer'],
    [{ architecture: 'arm64', keys: [publicKeyText(OLD.publicKey)] }, 'list different keys'],
  ])('refuses a second package that does not fit (%#)', async (second, cause) => {
    const packages = [build('a.deb'), build('b.deb', second)];
    const signed = microcluster('update', 'sign', '--signing-key', at('new'), ...packages);

    await expect(signed).rejects.toThrow(cause);
    expect(existsSync(at('notes_1.1.0.update'))).toBe(false);
  });

  it('refuses a file that is not a package', async () => {
    const signed = microcluster('update', 'sign', '--signing-key', at('new'), at('old'));
    await expect(signed).rejects.toThrow('not a Debian format archive');
  });
});

describe.runIf(hasDpkg)('deb', () => {
  it.each([
    [[], ['--signing-key', 'new'], `npm pkg set "microcluster.updateKeys[]=${PUBLIC}"`],
    [[PUBLIC], ['--signing-key', 'notes'], 'not a PKCS #8 private key'],
    [[PUBLIC], ['--signing-key', 'new', '--notes', 'none'], 'Cannot read the release notes'],
    [[PUBLIC], ['--notes', 'notes'], 'Add --signing-key'],
    [[PUBLIC.slice(0, -1)], [], 'Expected "ed25519:" and 43 characters'],
  ])('rejects its input before the build (%#)', async (updateKeys, args, cause) => {
    const manifest = {
      name: 'notes',
      version: '1.1.0',
      description: 'Test',
      author: 'A <a@example.com>',
      scripts: { build: 'exit 1' },
      microcluster: { updateKeys },
    };
    writeFileSync(at('package.json'), JSON.stringify(manifest));
    vi.spyOn(process, 'cwd').mockReturnValue(folder);

    const built = microcluster('deb', ...args.map((arg) => (arg.startsWith('--') ? arg : at(arg))));

    await expect(built).rejects.toThrow(cause);
  });
});
