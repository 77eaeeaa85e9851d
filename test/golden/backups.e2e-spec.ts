/** Checks that this version restores the backups of every release on both engines. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { backupSchema } from '../../libs/microcluster/src/operations/backup/backup-contents.js';
import { DaemonCluster } from '../support/cluster.js';
import {
  argsFor,
  ENGINES,
  expectResults,
  expectServicesToContinue,
  recordedBy,
  TIMEOUT_MS,
  versions,
  withServices,
} from './recorded-data.js';

const backups = versions.flatMap((version) =>
  readdirSync(join(import.meta.dirname, version))
    .filter((name) => name.endsWith('.mcb'))
    .map((name) => ({ version, name, source: z.enum(ENGINES).parse(name.split('-')[0]) })),
);

it.each(backups)(
  'finds the members in $name of version $version',
  async ({ version, name, source }) => {
    const file = join(import.meta.dirname, version, name);
    const { members } = await backupSchema(file, name, source, AbortSignal.timeout(TIMEOUT_MS));
    expect(members[0]).toMatchObject({ id: 1, name: source });
  },
);

describe.each(ENGINES)('a new cluster on %s', (engine) => {
  it.each(backups)(
    'restores $name of version $version',
    async ({ version, name, source }) => {
      await using cluster = await DaemonCluster.form(1, { engine, args: argsFor(version) });
      const target = cluster.member(1);
      await target.control('restore', join(import.meta.dirname, version, name), '--yes');
      await expectResults(target, (await recordedBy(version, source)).application);
      expect((await target.request('POST', '/1.0/items', { name: 'new' })).status).toBe(200);
      if (withServices.includes(version)) await expectServicesToContinue(target);
    },
    3 * TIMEOUT_MS,
  );
});
