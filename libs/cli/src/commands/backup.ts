/** `microctl backup` and `microctl restore`. */
import { existsSync } from 'node:fs';
import type { BackupHeader } from '@microcluster/nest/client';
import { confirm } from '../confirm.js';
import { z } from 'zod';
import { appOf, parseResponse, withDaemon } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

const selfSchema = z.object({ name: z.string(), address: z.string() });

/** Writes a backup and prints its path. Prompts before overwriting a file, in case the user meant `restore`. */
export async function backUp(
  settings: Settings,
  file = defaultName(new Date()),
  isConfirmed = false,
): Promise<void> {
  const { terminal, timeoutMs, signal } = settings;
  if (file === '-')
    throw new Error(
      'Cannot write a backup to standard output, because it is verified afterwards. Pass a file name',
    );
  if (existsSync(file)) {
    await confirm(settings, `${file} exists. Overwrite it with a new backup?`, isConfirmed);
  }
  const app = await appOf(settings);
  await withProgress(settings, 'Writing the backup', () => app.backUp(file, { timeoutMs, signal }));
  terminal.out(`${file}\n`);
}

/** Verifies a backup, prompts for confirmation, and restores it. */
export async function restore(
  settings: Settings,
  file: string,
  isConfirmed: boolean,
): Promise<void> {
  const { terminal, timeoutMs, signal } = settings;
  if (!terminal.isInteractive && !isConfirmed) {
    throw new Error(
      'Cannot prompt for confirmation without a terminal. Pass --yes to replace the data of the cluster',
    );
  }
  const app = await appOf(settings);
  const header = await app.checkBackup(file, { signal });
  terminal.err(describe(header));
  if (terminal.isInteractive && !isConfirmed) {
    // Name the cluster in the prompt, in case the user is in the wrong terminal window.
    const response = await withDaemon(settings, (daemon) => daemon.request('GET', '/core/1.0'));
    const { name, address } = parseResponse(selfSchema, 'GET /core/1.0', response);
    const question = `Replace all data of the cluster of ${name} at ${address} with this backup?`;
    await confirm(settings, question, isConfirmed);
  }
  const { tables, rows } = await withProgress(settings, 'Restoring the backup', () =>
    app.restore(file, { timeoutMs, signal }),
  );
  terminal.out(`Restored ${rows} rows in ${tables} tables\n`);
}

function describe({ created, member, application, schema }: BackupHeader): string {
  const version = application === '' ? '' : ` by version ${application}`;
  return `Backup of ${created}, created on ${member}${version}, schema version ${schema.external}\n`;
}

function defaultName(now: Date): string {
  return `backup-${now
    .toISOString()
    .replace(/\.\d+Z$/, 'Z')
    .replaceAll(':', '')}.mcb`;
}
