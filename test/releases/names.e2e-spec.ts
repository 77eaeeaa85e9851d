/** Checks that the API reports still have every released name. Another test checks that the reports are current. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { REPOSITORY } from '../support/programs.js';
import { RELEASES, unpack } from './releases.js';
import { readReports, reportedNames } from './reported-names.js';

const missing = (released: Set<string>, current: Set<string>) =>
  [...released].filter((name) => !current.has(name));

const today = reportedNames(readReports(REPOSITORY));

it.each(RELEASES)('every name of %s is still in the API reports', async (release) => {
  await using unpacked = await unpack(release);
  const released = reportedNames(readReports(unpacked.directory));
  expect(released).toContain('libs/microcluster/api/index.txt: MicroclusterModule.forRoot');
  expect(missing(released, today)).toEqual([]);
});

it('notices a lost export, alias, option, response field and error code', async () => {
  await using unpacked = await unpack('28e2d7c2');
  const released = reportedNames(readReports(unpacked.directory));
  const rename = async (report: string, pattern: RegExp) => {
    const file = join(unpacked.directory, report);
    await writeFile(file, (await readFile(file, 'utf8')).replaceAll(pattern, '$&Renamed'));
  };
  await rename('libs/cli/api/index.txt', /\/\/ as parseAnswer/g);
  await rename('libs/microcluster/api/index.txt', /function PreInit|extensionsSchema|\bDISK_FULL/g);
  await rename('libs/microcluster/api/client.txt', /last_used_at/g);
  expect(missing(released, reportedNames(readReports(unpacked.directory)))).toEqual(
    expect.arrayContaining([
      'libs/cli/api/index.txt: parseAnswer',
      'libs/microcluster/api/index.txt: PreInit',
      'libs/microcluster/api/index.txt: DaemonArgs.extensionsSchema',
      "libs/microcluster/api/index.txt: MicroclusterErrorCode.'DISK_FULL'",
      'libs/microcluster/api/client.txt: ApiToken.last_used_at',
    ]),
  );
});
