/** `microctl backups take`, `download` and `verify`. */
import path from 'node:path';
import type { BackupHeader } from '@microcluster/nest/client';
import {
  clusterBackupsSchema,
  saveStoredBackup,
  STORED_BACKUPS_PATH,
  verifySource,
} from '@microcluster/nest/internal/backups';
import { visible } from '@microcluster/nest/operator-input';
import { confirm, type YesFlag } from '../confirm.js';
import { parseResponse, requestCurrent } from '../connection.js';
import { checkOutputFile } from '../output-file.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';
import {
  selectBackup,
  withDaemonOption,
  type S3Flags,
  type SourceFlags,
} from './backup-location.js';

/** Prints the location of each new backup, even if another destination has failed. */
export async function take(settings: Settings): Promise<void> {
  const response = await withProgress(settings, 'Taking the backup', () =>
    requestCurrent(settings, 'POST', STORED_BACKUPS_PATH),
  );
  const what = `POST ${STORED_BACKUPS_PATH}`;
  const { backups, failures } = parseResponse(clusterBackupsSchema, what, response);
  for (const { location } of backups) settings.terminal.out(`${visible(location)}\n`);
  if (failures.length > 0) throw new Error(failures.join('\n'));
}

/** Saves a backup, by default under its own name, and prints the file's path. */
export async function download(
  settings: Settings,
  location: string,
  file = path.basename(location),
  flags: S3Flags & YesFlag,
): Promise<void> {
  if (await checkOutputFile(file)) {
    await confirm(
      settings,
      `${file} exists. Overwrite it?`,
      flags.yes === true,
      `overwrite ${file}`,
    );
  }
  const { options } = await selectBackup(settings, location, flags);
  await withProgress(settings, 'Downloading the backup', () =>
    withDaemonOption(settings, (option) =>
      saveStoredBackup(location, file, { ...options, ...option }),
    ),
  );
  settings.terminal.out(`${file}\n`);
}

export async function verify(
  settings: Settings,
  named: string | undefined,
  flags: SourceFlags,
): Promise<void> {
  const { source, options } = await selectBackup(settings, named, flags);
  const { location, header } = await withProgress(settings, 'Reading the backup', () =>
    withDaemonOption(settings, (option) => verifySource(source, { ...options, ...option })),
  );
  settings.terminal.out(`${describeBackup(header)}${visible(location)} is intact\n`);
}

export function describeBackup({ created, member, application, schema }: BackupHeader): string {
  const version = application === '' ? '' : ` by version ${application}`;
  return visible(
    `Backup of ${created}, created on ${member}${version}, schema version ${schema.external}\n`,
  );
}
