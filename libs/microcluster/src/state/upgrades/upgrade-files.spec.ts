/** Each file in `golden` is named after the release that writes its format. Never change one. */
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../../../engine/support/folder.fixture.js';
import { STATE_LAYOUT } from '../layout.js';
import { StateDirectory } from '../state-directory.js';
import { StateFile } from '../state-file.js';
import { FILE_UPGRADES } from './old-formats.js';
import { upgradeFiles } from './upgrade-files.js';

const GOLDEN = [
  {
    version: '0.4',
    entry: STATE_LAYOUT.repairs,
    added: { repairs: [{ kind: 'outdated' }, { kind: 'damaged' }] },
  },
  { version: '0.4', entry: STATE_LAYOUT.moveJournal, added: { kind: 'outdated' } },
  { version: '0.4', entry: STATE_LAYOUT.initializationJournal, added: { cleanupAttempts: 3 } },
  { version: '0.5', entry: STATE_LAYOUT.initializationJournal, added: { isAccepted: true } },
];
const PATH_MAX = 4_096;

async function open(directory: string): Promise<void> {
  await (await StateDirectory.open(directory)).close();
}

it('has a golden file for each upgrade', () => {
  expect(new Set(GOLDEN.map(({ entry }) => entry))).toEqual(
    new Set(FILE_UPGRADES.map(({ entry }) => entry)),
  );
});

describe.each(GOLDEN)('$entry.name of version $version', ({ version, entry, added }) => {
  const reader = new StateFile({
    entry,
    format: { parse: JSON.parse, stringify: JSON.stringify },
    onCorrupt: { action: 'fail', reason: 'it is corrupt' },
  });

  async function install(directory: string) {
    const text = await readFile(
      new URL(`golden/${version}-${entry.name}.txt`, import.meta.url),
      'utf8',
    );
    const file = join(directory, entry.name);
    await writeFile(file, text, { mode: entry.mode });
    return { directory, file, text };
  }

  it('gains fields when the directory opens, and keeps all of its own for a rollback', async () => {
    const { directory, file, text } = await install(await temporaryFolder());

    await open(directory);

    const upgraded = JSON.parse(await readFile(file, 'utf8'));
    expect(upgraded).toMatchObject(added);
    expect(upgraded).toMatchObject(JSON.parse(text));
    expect((await stat(file)).mode & 0o777).toBe(entry.mode);
  });

  it('is rewritten only once', async () => {
    const { directory, file } = await install(await temporaryFolder());
    await open(directory);
    const { ino } = await stat(file);

    await open(directory);

    expect((await stat(file)).ino).toBe(ino);
  });

  it('is read in the current format from a stopped member, and stays unchanged', async () => {
    const { directory, file, text } = await install(await temporaryFolder());

    expect(await reader.read(directory)).toMatchObject(added);
    expect(await readFile(file, 'utf8')).toBe(text);
  });

  it.runIf(process.platform === 'linux')(
    'is read in the current format if it cannot be rewritten',
    async () => {
      // The file's path fits, but that of the temporary file is too long, even for root.
      let directory = await temporaryFolder();
      while (directory.length < PATH_MAX - 35) directory = join(directory, 'directory');
      await mkdir(directory, { recursive: true });
      const { file, text } = await install(directory);

      await upgradeFiles(directory);

      expect(await readFile(file, 'utf8')).toBe(text);
      expect(await readdir(directory)).toEqual([entry.name]);
      expect(await reader.read(directory)).toMatchObject(added);
    },
  );

  it('is left to the corruption policy of its reader if it is truncated', async () => {
    const { directory, file, text } = await install(await temporaryFolder());
    await writeFile(file, text.slice(0, 20));

    await open(directory);

    await expect(reader.read(directory)).rejects.toThrow('it is corrupt');
  });
});
