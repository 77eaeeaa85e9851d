import { execFileSync } from 'node:child_process';
import {
  chmod,
  mkdir,
  mkdtemp,
  readFile,
  readlink,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { exposedKeys, recordReadableKeys, warnAboutReadableKeys } from './exposed-keys.js';
import { generateKeyPair } from './generate.js';
import { loadKeyPair, writeKeyPair } from './key-pair-files.js';

it('warns about each private key that other users can access, and about no other file', async () => {
  const root = await mkdtemp(path.join(tmpdir(), 'keys-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await mkdir(path.join(root, 'certificates'));
  const modes = { 'server.key': 0o600, 'cluster.key': 0o644, 'certificates/extra.key': 0o620 };
  for (const [name, mode] of Object.entries({ ...modes, 'server.crt': 0o644 })) {
    await writeFile(path.join(root, name), '');
    await chmod(path.join(root, name), mode);
  }
  const warnings: unknown[] = [];
  await warnAboutReadableKeys(root, { warn: (message: unknown) => warnings.push(message) });
  expect(warnings).toMatchObject([
    { event: 'private-key-exposed', file: path.join(root, 'cluster.key'), mode: '644' },
    { event: 'private-key-exposed', file: path.join(root, 'certificates/extra.key'), mode: '620' },
  ]);
});

it('does not modify the target of a link, and skips dangling links', async () => {
  const root = await mkdtemp(path.join(tmpdir(), 'keys-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const certificates = path.join(root, 'certificates');
  await mkdir(certificates);
  const { certificate, privateKey } = await generateKeyPair();
  const combined = path.join(root, 'combined.pem');
  await writeFile(combined, privateKey + certificate, { mode: 0o644 });
  for (const name of ['web.crt', 'web.key']) await symlink(combined, path.join(certificates, name));
  await symlink('/nowhere/mounted', path.join(certificates, 'away.key'));
  const warnings: unknown[] = [];
  await warnAboutReadableKeys(root, { warn: (message: unknown) => warnings.push(message) });

  expect(warnings).toContainEqual(
    expect.objectContaining({ file: path.join(certificates, 'web.crt'), mode: '644' }),
  );
  expect(await readlink(path.join(certificates, 'web.crt'))).toBe(combined);
  expect(await readFile(combined, 'utf8')).toBe(privateKey + certificate);
});

it.skipIf(process.getuid?.() !== 0)(
  'warns about a key in a certificate file on a read-only mount',
  async () => {
    const root = await mkdtemp(path.join(tmpdir(), 'keys-'));
    const certificates = path.join(root, 'certificates');
    await mkdir(certificates);
    const mount = (options: string) =>
      execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', certificates]);
    mount('size=1m,mode=700');
    try {
      const { certificate, privateKey } = await generateKeyPair();
      for (const name of ['web.crt', 'web.key']) {
        await writeFile(path.join(certificates, name), certificate + privateKey, { mode: 0o600 });
      }
      mount('remount,ro');
      const warnings: unknown[] = [];
      await warnAboutReadableKeys(root, { warn: (message: unknown) => warnings.push(message) });
      expect(warnings).toMatchObject([{ todo: expect.stringContaining('move the private key') }]);
    } finally {
      execFileSync('umount', [certificates]);
      await rm(root, { recursive: true });
    }
  },
);

it("removes a duplicate key from a certificate file, but never a key's only copy", async () => {
  const root = await mkdtemp(path.join(tmpdir(), 'keys-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await mkdir(path.join(root, 'certificates'));
  const own = await generateKeyPair();
  const authority = await generateKeyPair();
  const files = {
    'cluster.key': own.privateKey,
    'cluster.crt': `Bag Attributes\n${own.privateKey}${own.certificate}${authority.certificate}`,
    'cluster.ca': authority.certificate + authority.privateKey,
  };
  for (const [name, text] of Object.entries(files)) await writeFile(path.join(root, name), text);
  const warnings: unknown[] = [];
  await warnAboutReadableKeys(root, { warn: (message: unknown) => warnings.push(message) });

  expect(warnings).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ file: path.join(root, 'cluster.crt') }),
      expect.objectContaining({ file: path.join(root, 'cluster.ca') }),
    ]),
  );
  const text = (name: string) => readFile(path.join(root, name), 'utf8');
  expect(await text('cluster.crt')).toBe(own.certificate + authority.certificate);
  expect(await text('cluster.ca')).toBe(files['cluster.ca']);
  expect(await loadKeyPair(root, 'cluster')).toEqual({
    certificate: own.certificate + authority.certificate,
    privateKey: own.privateKey,
    ca: authority.certificate,
  });
});

it('warns about a key stored as the CA, keeps the file, and does not load it', async () => {
  const root = await mkdtemp(path.join(tmpdir(), 'keys-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await mkdir(path.join(root, 'certificates'));
  const own = await generateKeyPair();
  await writeKeyPair(root, 'cluster', own);
  await writeFile(path.join(root, 'cluster.ca'), own.privateKey);
  const warnings: unknown[] = [];
  await warnAboutReadableKeys(root, { warn: (message: unknown) => warnings.push(message) });
  expect(warnings).toMatchObject([{ todo: expect.stringContaining('move the private key') }]);
  expect(await loadKeyPair(root, 'cluster')).toEqual(own);
});

describe('a key that other users could read', () => {
  const silent = { warn: () => undefined };
  let root: string;
  let file: string;

  beforeEach(async () => {
    root = await mkdtemp(path.join(tmpdir(), 'keys-'));
    await chmod(root, 0o711);
    await mkdir(path.join(root, 'certificates'));
    await writeKeyPair(root, 'server', await generateKeyPair());
    file = path.join(root, 'server.key');
  });
  afterEach(() => rm(root, { recursive: true }));

  it('stays on record after its mode is fixed, until it is rotated', async () => {
    await chmod(file, 0o644);
    await recordReadableKeys(root, silent);
    await chmod(file, 0o600);
    await warnAboutReadableKeys(root, silent);
    expect(await exposedKeys(root)).toEqual([{ name: 'server', file }]);
    expect((await stat(path.join(root, 'exposed-keys.json'))).mode & 0o777).toBe(0o600);
    await writeKeyPair(root, 'server', await generateKeyPair());
    expect(await exposedKeys(root)).toEqual([]);
  });

  it('is recorded if it was in the certificate file', async () => {
    const certificate = path.join(root, 'server.crt');
    await writeFile(
      certificate,
      (await readFile(file, 'utf8')) + (await readFile(certificate, 'utf8')),
    );
    await warnAboutReadableKeys(root, silent);
    expect(await exposedKeys(root)).toEqual([{ name: 'server', file: certificate }]);
  });

  it('is recorded even if an editor has indented both files', async () => {
    const certificate = path.join(root, 'server.crt');
    for (const candidate of [file, certificate]) {
      await writeFile(candidate, (await readFile(candidate, 'utf8')).replace(/^/gm, '  '));
    }
    await chmod(file, 0o644);
    await recordReadableKeys(root, silent);
    expect(await exposedKeys(root)).toEqual([{ name: 'server', file }]);
  });

  it('is not recorded if other users cannot enter the directory', async () => {
    await chmod(root, 0o700);
    await chmod(file, 0o644);
    await recordReadableKeys(root, silent);
    expect(await exposedKeys(root)).toEqual([]);
  });

  it('is recorded even if the existing record is corrupt', async () => {
    await writeFile(path.join(root, 'exposed-keys.json'), '{');
    await chmod(file, 0o644);
    await recordReadableKeys(root, silent);
    expect(await exposedKeys(root)).toHaveLength(1);
  });
});
