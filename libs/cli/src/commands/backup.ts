/** `microctl backup` and `microctl restore`. */
import { existsSync } from 'node:fs';
import type { RestorePreview } from '@microcluster/nest/client';
import { rawFields, serverSchema } from '@microcluster/nest/internal/protocol';
import { escapeControls, visible } from '@microcluster/nest/operator-input';
import { confirm, requireTerminalOrYes, type YesFlag } from '../confirm.js';
import { appOf, parseResponse, request } from '../connection.js';
import { isoSeconds } from '../output/iso-seconds.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';
import { selectBackup, type SourceFlags } from './backup-location.js';
import { describeBackup } from './stored-backups.js';

const selfSchema = rawFields(serverSchema, ['name', 'address']);

/** Writes a backup and prints its path. Prompts before overwriting a file, in case the user meant `restore`. */
export async function backUp(
  settings: Settings,
  file = defaultName(new Date()),
  { yes: isConfirmed = false }: YesFlag,
): Promise<void> {
  const { terminal, timeoutMs, signal } = settings;
  if (file === '-')
    throw new Error(
      'Cannot write a backup to standard output, because it is verified afterwards. Pass a file name',
    );
  if (/^s3:/i.test(file)) {
    throw new Error(
      'Cannot write a backup to an S3 URL. Pass a file name, or run "backups take" to store one in the cluster\'s destination',
    );
  }
  if (existsSync(file)) {
    const question = `${file} exists. Overwrite it with a new backup?`;
    await confirm(settings, question, isConfirmed, `overwrite ${file}`);
  }
  const app = await appOf(settings);
  await withProgress(settings, 'Writing the backup', () => app.backUp(file, { timeoutMs, signal }));
  terminal.out(`${file}\n`);
}

/** Verifies a backup, prompts for confirmation, and restores it. */
export async function restore(
  settings: Settings,
  named: string | undefined,
  flags: SourceFlags & YesFlag,
): Promise<void> {
  const { terminal, timeoutMs } = settings;
  const isConfirmed = flags.yes === true;
  const { source, options } = await selectBackup(settings, named, flags);
  requireTerminalOrYes(settings, isConfirmed, 'replace the data of the cluster');
  const app = await appOf(settings);
  let previewed = '';
  const restored = await withProgress(settings, 'Restoring the backup', (progress) =>
    app.restore(source, {
      ...options,
      timeoutMs,
      onVerified: ({ location, header }) =>
        progress.hiddenDuring(async () => {
          if (location !== source) terminal.err(`Using ${visible(location)}\n`);
          terminal.err(describeBackup(header));
        }),
      onPreview: (preview) =>
        progress.hiddenDuring(async () => {
          previewed = describeOrphans(preview.orphanedRows);
          terminal.err(describePreview(preview) + previewed);
          for (const notice of preview.notices ?? []) terminal.err(`${escapeControls(notice)}\n`);
          if (!isConfirmed) await confirmRestore(settings);
        }),
    }),
  );
  // A member may have left since the preview.
  const orphans = describeOrphans(restored.orphanedRows);
  if (orphans !== previewed) terminal.err(orphans);
  terminal.out(`Restored ${restored.rows} rows in ${restored.tables} tables\n`);
  const { undoLocation, undoFailure } = restored;
  if (undoLocation !== undefined) terminal.err(`To undo this, restore ${visible(undoLocation)}\n`);
  if (undoFailure !== undefined) terminal.err(`Warning: ${visible(undoFailure)}\n`);
  if (restored.restartMembers !== undefined) {
    const names = escapeControls(restored.restartMembers.join(', '));
    terminal.err(
      `Restart these members one at a time, because they may still use data from before the restore: ${names}\n`,
    );
  }
}

function describeOrphans(rows: readonly string[] = []): string {
  if (rows.length === 0) return '';
  return (
    'The backup refers to members or records that this cluster lacks, so the restore makes these changes:\n' +
    rows.map((line) => `  ${escapeControls(line)}\n`).join('') +
    "Reconcilers may remove the external resources of deleted rows. To keep a member's rows, add a member with its name before you restore.\n"
  );
}

function describePreview({ droppedTables }: RestorePreview): string {
  if (droppedTables.length === 0) return '';
  const lines = droppedTables.map((table) => `  ${escapeControls(table)}\n`);
  return `The backup lacks these tables, so the restore drops them with all of their rows:\n${lines.join('')}`;
}

/** Names the cluster in the prompt, in case the user is in the wrong terminal window. */
async function confirmRestore(settings: Settings): Promise<void> {
  const response = await request(settings, 'GET', '/core/1.0');
  const { name, address } = parseResponse(selfSchema, 'GET /core/1.0', response);
  const question = `Replace all data of the cluster of ${name} at ${address} with this backup?`;
  await confirm(settings, question, false);
}

function defaultName(now: Date): string {
  return `backup-${isoSeconds(now).replaceAll(':', '')}.mcb`;
}
