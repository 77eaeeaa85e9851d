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

it('names each private key that others may read, and no other file', async () => {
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

it('leaves links to whoever renews what they lead to, and passes over those that lead nowhere', async () => {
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
  'warns of a key in a file that is mounted read-only',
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

it('takes a key out of the file of its certificate, and leaves the only copy of another there', async () => {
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

it('leaves a key alone that was taken for an authority, says so, and sends it to nobody', async () => {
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

describe('a key that others could read', () => {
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

  it('is remembered after the file was closed, until there is a new one', async () => {
    await chmod(file, 0o644);
    await recordReadableKeys(root, silent);
    await chmod(file, 0o600);
    await warnAboutReadableKeys(root, silent);
    expect(await exposedKeys(root)).toEqual([{ name: 'server', file }]);
    expect((await stat(path.join(root, 'exposed-keys.json'))).mode & 0o777).toBe(0o600);
    await writeKeyPair(root, 'server', await generateKeyPair());
    expect(await exposedKeys(root)).toEqual([]);
  });

  it('is remembered when it was in the file of its certificate', async () => {
    const certificate = path.join(root, 'server.crt');
    await writeFile(
      certificate,
      (await readFile(file, 'utf8')) + (await readFile(certificate, 'utf8')),
    );
    await warnAboutReadableKeys(root, silent);
    expect(await exposedKeys(root)).toEqual([{ name: 'server', file: certificate }]);
  });

  it('is remembered, whatever an editor has done to the blanks of both files', async () => {
    const certificate = path.join(root, 'server.crt');
    for (const one of [file, certificate]) {
      await writeFile(one, (await readFile(one, 'utf8')).replace(/^/gm, '  '));
    }
    await chmod(file, 0o644);
    await recordReadableKeys(root, silent);
    expect(await exposedKeys(root)).toEqual([{ name: 'server', file }]);
  });

  it('is none where nobody else gets into the directory', async () => {
    await chmod(root, 0o700);
    await chmod(file, 0o644);
    await recordReadableKeys(root, silent);
    expect(await exposedKeys(root)).toEqual([]);
  });

  it('is looked for in spite of a damaged memory', async () => {
    await writeFile(path.join(root, 'exposed-keys.json'), '{');
    await chmod(file, 0o644);
    await recordReadableKeys(root, silent);
    expect(await exposedKeys(root)).toHaveLength(1);
  });
});
