import { execFileSync, spawnSync } from 'node:child_process';
import { createHash, generateKeyPairSync, sign } from 'node:crypto';
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import {
  isInvalidValueError,
  isNewerVersion,
  MAX_UPDATE_BYTES,
  notNewer,
  publicKeyText,
  readRange,
  verifyUpdateFile,
} from '@microcluster/nest/internal/updates';
import { describe, expect, it } from 'vitest';
import { folderWith } from '../bundle/folder.fixture.js';
import { writeUpdateFile } from './write-update-file.js';

const hasDpkg = spawnSync('dpkg', ['--version']).status === 0;
const [KEY, OTHER_KEY] = [0, 1].map(() => generateKeyPairSync('ed25519').privateKey);
const MEMBER = { name: 'notes', architecture: 'amd64', keys: [publicKeyText(KEY)] };
/** One package ends inside a block, and the other at the end of one. */
const PACKAGES = { amd64: 'x'.repeat(700), arm64: 'y'.repeat(512) };
const SEED = 1;
const NOTES = 'Fixes «search».\n<b>Not markup</b>';

async function write(options = {}) {
  const folder = folderWith(PACKAGES);
  const file = join(folder, 'out/notes.update');
  const packages = Object.keys(PACKAGES).map((it) => ({
    architecture: it,
    path: join(folder, it),
  }));
  const release = { name: 'notes', version: '1.1.0~rc.1', notes: NOTES };
  await writeUpdateFile({ file, ...release, packages, keys: [KEY], ...options });
  return file;
}

async function verify(file, member = {}) {
  await using handle = await open(file);
  return await verifyUpdateFile(handle, { ...MEMBER, ...member });
}

/** The message of the refusal. Any other error fails the test. */
function refusal(file, member = {}) {
  return verify(file, member).then(
    () => 'accepted',
    (error) => (isInvalidValueError(error) ? error.message : Promise.reject(error)),
  );
}

/** Unpacks a valid file, lets `change` edit the entries, and packs `entries` with the system's tar. */
async function repack(change, entries = ['notes_amd64.deb', 'notes_arm64.deb']) {
  const cwd = folderWith();
  execFileSync('tar', ['-xf', await write()], { cwd });
  change(cwd);
  const names = ['manifest.json', 'signatures', ...entries];
  execFileSync('tar', ['--format=ustar', '-cf', 'new', ...names], { cwd });
  return join(cwd, 'new');
}

function signManifest(folder, edit) {
  const manifest = Buffer.from(edit(readFileSync(join(folder, 'manifest.json'), 'utf8')));
  writeFileSync(join(folder, 'manifest.json'), manifest);
  writeFileSync(join(folder, 'signatures'), `${sign(null, manifest, KEY).toString('base64')}\n`);
}

describe('writeUpdateFile', () => {
  it('writes an archive that tar lists and extracts', async () => {
    const [file, cwd] = [await write(), folderWith()];
    const listed = spawnSync('tar', ['-tf', file], { encoding: 'utf8' });
    execFileSync('tar', ['-xf', file], { cwd });

    expect(listed).toMatchObject({
      stdout: 'manifest.json\nsignatures\nnotes_amd64.deb\nnotes_arm64.deb\n',
      stderr: '',
    });
    expect(readFileSync(join(cwd, 'notes_arm64.deb'), 'utf8')).toBe(PACKAGES.arm64);
    const manifest = readFileSync(join(cwd, 'manifest.json'));
    expect((await verify(file)).digest).toBe(createHash('sha256').update(manifest).digest('hex'));
  });

  it('writes the same bytes for the same packages in another order and folder', async () => {
    const folder = folderWith(PACKAGES);
    const packages = ['arm64', 'amd64'].map((it) => ({ architecture: it, path: join(folder, it) }));

    expect(readFileSync(await write({ packages }))).toEqual(readFileSync(await write()));
  });

  it('keeps the earlier file if the new one fails verification', async () => {
    const folder = folderWith({ 'notes.update': 'earlier' });
    const file = join(folder, 'notes.update');

    await expect(write({ file, keys: [] })).rejects.toThrow('A member would refuse');
    expect(readdirSync(folder)).toEqual(['notes.update']);
    expect(readFileSync(file, 'utf8')).toBe('earlier');
  });
});

describe('verifyUpdateFile', () => {
  it.each(['amd64', 'arm64'])('finds the package for %s', async (architecture) => {
    await using handle = await open(await write());
    const verified = await verifyUpdateFile(handle, { ...MEMBER, architecture });

    expect(verified.manifest).toMatchObject({ version: '1.1.0~rc.1', notes: NOTES });
    expect(String(await buffer(readRange(handle, verified.package)))).toBe(PACKAGES[architecture]);
  });

  it('accepts a file if any trusted key has made any of its signatures', async () => {
    const keys = [OTHER_KEY, KEY];

    expect(await refusal(await write({ keys }))).toBe('accepted');
    expect(await refusal(await write(), { keys: keys.map(publicKeyText) })).toBe('accepted');
  });

  it("accepts the same entries with tar's own headers and padding", async () => {
    expect(await refusal(await repack(() => {}))).toBe('accepted');
  });

  it.each([
    [{ keys: [publicKeyText(OTHER_KEY)] }, 'no signature that this release of notes trusts'],
    [{ keys: [] }, 'no signature that this release of notes trusts'],
    [{ name: 'dns' }, 'is for notes, not for dns'],
    [{ architecture: 'riscv64' }, "for amd64, arm64, but this machine's architecture is riscv64"],
  ])('names the cause if it does not fit the member (%#)', async (member, cause) => {
    expect(await refusal(await write(), member)).toContain(cause);
  });

  it.each([
    ['an empty file', () => '', 'not an update file'],
    ["a proxy's error page", () => '<html>'.repeat(200), 'not an update file'],
    ['a compressed file', (bytes) => gzipSync(bytes), 'not an update file'],
    ['a Debian package', () => '!<arch>\ndebian-binary   ', 'a Debian package, which has no sig'],
    ['half of a file', (bytes) => bytes.subarray(0, bytes.length / 2), 'is truncated'],
    ['a file without its last byte', (bytes) => bytes.subarray(0, -1), 'is truncated'],
    ['appended data', (bytes) => Buffer.concat([bytes, bytes]), 'is damaged'],
    ['excess padding', (bytes) => Buffer.concat([bytes, Buffer.alloc(1 << 17)]), 'is damaged'],
  ])('refuses %s', async (_, change, cause) => {
    const file = await write();
    writeFileSync(file, change(readFileSync(file)));

    expect(await refusal(file)).toContain(cause);
  });

  it('refuses a file above the size limit', async () => {
    const file = await write();
    truncateSync(file, MAX_UPDATE_BYTES + 1);

    expect(await refusal(file)).toContain('The file is larger than');
  });

  it.each([
    ['manifest.json', (text) => text.replace('1.1.0', '9.1.0'), 'no signature'],
    ['manifest.json', (text) => text.padEnd(2 << 20), 'is damaged'],
    ['signatures', () => '', 'no signature'],
    ['signatures', (text) => text.repeat(100), 'is damaged'],
    ['notes_amd64.deb', (text) => text.replace('x', 'z'), 'is damaged'],
    ['notes_amd64.deb', (text) => text.slice(1), 'is damaged'],
    ['notes_amd64.deb', (text) => `${text}x`, 'is damaged'],
    ['notes_arm64.deb', (text) => text.replace('y', 'z'), 'is damaged'],
  ])('refuses a changed %s (%#)', async (entry, edit, cause) => {
    const file = await repack((folder) =>
      writeFileSync(join(folder, entry), edit(readFileSync(join(folder, entry), 'utf8'))),
    );

    expect(await refusal(file)).toContain(cause);
  });

  it.each([
    ['missing', ['notes_amd64.deb']],
    ['reordered', ['notes_arm64.deb', 'notes_amd64.deb']],
    ['additional', ['notes_amd64.deb', 'notes_arm64.deb', 'signatures']],
  ])('refuses %s entries', async (_, entries) => {
    expect(await refusal(await repack(() => {}, entries))).toContain('is damaged');
  });

  it.each([
    ['a later format', (text) => text.replace('"format": 1', '"format": 2')],
    ['a version that is a path', (text) => text.replace('1.1.0~rc.1', '1/../x')],
    ['no JSON', () => 'format: 2'],
  ])('refuses a signed manifest with %s', async (_, edit) => {
    const file = await repack((folder) => signManifest(folder, edit));

    expect(await refusal(file)).toContain('a format that this release cannot read');
  });

  it('refuses a changed byte and a truncation, at seeded positions', async () => {
    const file = await write();
    const bytes = readFileSync(file);
    await using handle = await open(file, 'r+');
    const signatureEnd = bytes.indexOf('==\n');
    // Always change the first header's checksum and the end of the signature.
    const isParsedLeniently = (at) => (at >= 148 && at < 156) || Math.abs(at - signatureEnd) <= 2;
    const accepted: string[] = [];
    const check = async (change) => {
      if ((await refusal(file)) === 'accepted') accepted.push(change);
    };
    for (const [at, byte] of bytes.entries()) {
      const [draw, bits] = createHash('sha256').update(`${SEED} ${at}`).digest();
      if (draw >= 16 && !isParsedLeniently(at)) continue;
      const mask = bits || 1;
      await handle.write(Buffer.of(byte ^ mask), 0, 1, at);
      await check(`byte ${at} from ${byte} to ${byte ^ mask}`);
      await handle.write(bytes, at, 1, at);
    }
    for (let size = bytes.length - 1; size >= 0; size -= 61) {
      await handle.truncate(size);
      await check(`size ${size}`);
    }

    expect(accepted).toEqual([]);
  });
});

it('readRange leaves the file open if its reader stops early', async () => {
  await using handle = await open(await write());
  const chunks = readRange(handle, { start: 0, size: 8 });
  await chunks.next();
  await chunks.return(undefined);

  expect(await verifyUpdateFile(handle, MEMBER)).toHaveProperty('digest');
});

describe.runIf(hasDpkg)('isNewerVersion', () => {
  it.each([
    ['1.10.0', '1.9.0'],
    ['1.1.0', '1.1.0~rc.1'],
    ['1.1.0~rc.10', '1.1.0~rc.2'],
    ['1.1.0+build.1', '1.1.0'],
  ])('sorts %s after %s', async (newer, older) => {
    expect(await isNewerVersion(newer, older)).toBe(true);
    expect(await isNewerVersion(older, newer)).toBe(false);
    expect(await isNewerVersion(newer, newer)).toBe(false);
  });

  it('throws for a version that dpkg cannot compare', async () => {
    await expect(isNewerVersion('1 2', '1')).rejects.toThrow('bad syntax');
  });
});

it('notNewer distinguishes the installed version from an older one', () => {
  expect(notNewer('1.0.0', '1.0.0').message).toContain('already installed');
  expect(notNewer('0.9.0', '1.0.0').message).toContain('older than the installed 1.0.0');
});
