/** `microctl backups settings`, `set`, `test` and `create-key`. */
import type { BackupSettingsChange, ClusterBackupSettings } from '@microcluster/nest/client';
import {
  BACKUP_TEST_PATH,
  CLUSTER_BACKUP_SETTINGS_PATH as PATH,
  clusterBackupSettingsSchema,
  createIdentityFile,
} from '@microcluster/nest/internal/backups';
import { visible } from '@microcluster/nest/operator-input';
import { confirm, type YesFlag } from '../confirm.js';
import { parseResponse, requestCurrent } from '../connection.js';
import { checkOutputFile } from '../output-file.js';
import { assertFormat, printListing, type Format, type FormatFlag } from '../output/render.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';
import { destinationOf, namesDestination, type DestinationFlags } from './s3-destination.js';

interface SetFlags extends DestinationFlags {
  readonly time?: string;
  readonly timeZone?: string;
  readonly clearTime?: boolean;
  readonly keep?: number;
  readonly recipient?: string[];
  readonly clearS3?: boolean;
}

export async function show(settings: Settings, { format }: FormatFlag): Promise<void> {
  assertFormat(format);
  await print(settings, format, await readSettings(settings));
}

/** Changes only the settings that the flags name, and prints the result. */
export async function set(settings: Settings, flags: SetFlags): Promise<void> {
  const { time, timeZone, keep, recipient: recipients } = flags;
  if (recipients?.some((key) => /AGE-SECRET-KEY/i.test(key)) === true) {
    throw new Error(
      'A recipient is a private key, which members must not have. Pass the public key, which begins with age1',
    );
  }
  const change: BackupSettingsChange = {
    ...(flags.clearTime === true && { time: null, time_zone: null }),
    ...(time !== undefined && {
      time,
      time_zone: new Intl.DateTimeFormat().resolvedOptions().timeZone,
    }),
    ...(timeZone !== undefined && { time_zone: timeZone }),
    ...(keep !== undefined && { keep }),
    ...(recipients !== undefined && { recipients }),
    ...(flags.clearS3 === true && { s3: null }),
  };
  if (namesDestination(flags)) {
    const stored = await readSettings(settings);
    // Check this before the prompt for the access key.
    if ((recipients ?? stored.recipients).length === 0) {
      throw new Error(
        'Backups in S3 are encrypted. First run "microctl backups create-key FILE", or pass --recipient',
      );
    }
    change.s3 = await destinationOf(settings, flags, stored.s3);
  }
  if (Object.keys(change).length === 0) {
    throw new Error('Pass a setting to change. See "microctl backups set --help"');
  }
  await print(settings, 'table', { ...(await changeSettings(settings, change)), overrides: [] });
}

export async function test(settings: Settings, flags: DestinationFlags): Promise<void> {
  const body = namesDestination(flags)
    ? { s3: await destinationOf(settings, flags, (await readSettings(settings)).s3) }
    : {};
  await withProgress(settings, 'Testing the destination', () =>
    requestCurrent(settings, 'POST', BACKUP_TEST_PATH, { body }),
  );
  settings.terminal.out('The S3 destination works\n');
}

/** Writes the private key first, so that no backup is ever encrypted for a key that does not exist. */
export async function createKey(
  settings: Settings,
  file: string,
  { yes = false }: YesFlag,
): Promise<void> {
  const { terminal } = settings;
  if (await checkOutputFile(file))
    throw new Error(`${file} exists, and may hold a key. Pass another name`);
  if ((await readSettings(settings)).recipients.length > 0) {
    const question =
      'The cluster already has a key, which you still need for the existing backups. Replace it for new backups?';
    await confirm(settings, question, yes, "replace the cluster's key");
  }
  const recipient = await createIdentityFile(file);
  // Keep the file after a failure, because the cluster may have stored the public key.
  await changeSettings(settings, { recipients: [recipient] }).catch((error: unknown) => {
    terminal.err(
      `Wrote ${file}, but the cluster may not use it yet. To store its public key, run: microctl backups set --recipient ${recipient}\n`,
    );
    throw error;
  });
  terminal.err(
    `Wrote the private key to ${file}. Keep it outside the cluster: you cannot restore an encrypted backup without it.\n`,
  );
  terminal.out(`${recipient}\n`);
}

async function readSettings(settings: Settings): Promise<ClusterBackupSettings> {
  const response = await requestCurrent(settings, 'GET', PATH);
  return parseResponse(clusterBackupSettingsSchema.loose(), `GET ${PATH}`, response);
}

/** Warns about the members on which the change has no effect. */
async function changeSettings(
  settings: Settings,
  body: BackupSettingsChange,
): Promise<ClusterBackupSettings> {
  const response = await requestCurrent(settings, 'PATCH', PATH, { body });
  const changed = parseResponse(clusterBackupSettingsSchema, `PATCH ${PATH}`, response);
  for (const { setting, description } of changed.overrides) {
    if (setting in body || (setting === 'time' && 'time_zone' in body)) {
      settings.terminal.err(`Warning: ${visible(description)}\n`);
    }
  }
  return changed;
}

function print(settings: Settings, format: Format, stored: ClusterBackupSettings): Promise<void> {
  const { time, time_zone: zone, keep, recipients, s3, overrides } = stored;
  const rows = [
    ['time', time === null ? 'a day after the last backup' : `${time} ${zone}`],
    ['keep', String(keep)],
    ...(recipients.length === 0 ? ['none'] : recipients).map((key) => ['recipient', key]),
    ['s3-url', s3?.url ?? 'none'],
    ['endpoint', s3?.endpoint],
    ['region', s3?.region],
    ['addressing-style', s3?.addressing_style],
    ...overrides.map(({ description }) => ['override', description]),
  ];
  return printListing(settings, format, {
    header: ['SETTING', 'VALUE'],
    rows: rows.filter((row): row is string[] => row[1] !== undefined),
    objects: stored,
    isSorted: true,
  });
}
