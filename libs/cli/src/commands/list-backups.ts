/** `microctl backups list`. */
import path from 'node:path';
import type { ClusterBackup, DaemonBackupSettings, StoredBackup } from '@microcluster/nest/client';
import {
  clusterBackupsSchema,
  listStoredBackups,
  s3EndpointOf,
  STORED_BACKUPS_PATH,
} from '@microcluster/nest/internal/backups';
import { visible } from '@microcluster/nest/operator-input';
import { parseResponse, request } from '../connection.js';
import { isoSeconds } from '../output/iso-seconds.js';
import { assertFormat, printListing, type Format, type FormatFlag } from '../output/render.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';
import {
  daemonSettings,
  destinationsOf,
  hasS3Flag,
  memberName,
  missingLocation,
  storageOptions,
  withDaemonOption,
  type S3Flags,
} from './backup-location.js';

/** A backup from the listing of the whole cluster also has a member and a reason. */
type Listed = StoredBackup & Partial<Pick<ClusterBackup, 'member' | 'reason'>>;

export async function list(
  settings: Settings,
  named: string | undefined,
  flags: S3Flags & FormatFlag,
): Promise<void> {
  const { format } = flags;
  assertFormat(format);
  const daemon = await daemonSettings(settings, named);
  const locations = named === undefined ? destinationsOf(settings, daemon) : [named];
  if (named === undefined && !hasS3Flag(flags) && daemon !== undefined && variablesAgree(daemon)) {
    return listCluster(settings, format);
  }
  if (locations.length === 0) throw missingLocation(daemon);
  const listings = await withDaemonOption(settings, (option) =>
    Promise.all(
      locations.map((location) =>
        listStoredBackups(location, {
          ...storageOptions(settings, location, flags, daemon),
          ...option,
        }),
      ),
    ),
  );
  const own = daemon?.status.find(({ destination }) => destination === 's3')?.location;
  await print(settings, format, listings.flat(), own?.split('/').at(-1), []);
}

/** Whether the variables of this process name no other destination than the daemon's. */
function variablesAgree({ s3, directory }: DaemonBackupSettings): boolean {
  const url = process.env['MICROCLUSTER_BACKUP_S3_URL']?.trim();
  const folder = process.env['MICROCLUSTER_BACKUP_DIRECTORY']?.trim();
  return (
    (!url || url.replace(/\/$/, '') === s3?.url) &&
    (!folder || path.resolve(folder) === directory) &&
    (s3 === undefined || (s3EndpointOf({}, process.env) ?? s3.endpoint) === s3.endpoint)
  );
}

async function listCluster(settings: Settings, format: Format): Promise<void> {
  const response = await withProgress(settings, 'Listing the backups', () =>
    request(settings, 'GET', STORED_BACKUPS_PATH),
  );
  const what = `GET ${STORED_BACKUPS_PATH}`;
  const {
    backups,
    failures,
    own_failed: hasOwnFailed,
  } = parseResponse(clusterBackupsSchema, what, response);
  const local = settings.remote === undefined ? await memberName(settings) : undefined;
  // S3 and then this machine's directory come last, because scripts take the last row as their newest backup.
  const rank = ({ destination, member }: ClusterBackup): number =>
    destination === 's3' ? 1 : destination === 'directory' && member === local ? 2 : 0;
  const listed = backups
    .toReversed()
    .toSorted((a, b) => rank(a) - rank(b))
    .map((backup) => ({
      location: (rank(backup) === 2 ? backup.path : null) ?? backup.location,
      time: new Date(backup.time),
      owner: backup.owner,
      size: backup.size,
      isEncrypted: backup.encrypted,
      member: backup.member,
      reason: backup.reason,
    }));
  const own = backups.find((backup) => backup.destination === 's3' && !backup.other_cluster);
  await print(settings, format, listed, own?.owner, ['member', 'reason']);
  for (const failure of failures) settings.terminal.err(`Warning: ${visible(failure)}\n`);
  // A script would otherwise take another backup for the newest in that destination.
  if (hasOwnFailed === true) throw new Error("The list lacks one of this member's destinations");
}

function print(
  settings: Settings,
  format: Format,
  backups: readonly Listed[],
  clusterId: string | undefined,
  moreColumns: readonly ('member' | 'reason')[],
): Promise<void> {
  return printListing(settings, format, {
    header: ['TIME', 'OWNER', 'BYTES', 'LOCATION', ...moreColumns.map((key) => key.toUpperCase())],
    rows: backups.map(({ time, owner, size, location, ...more }) => [
      isoSeconds(time),
      owner === clusterId && format !== 'csv' ? `${owner} (this cluster)` : owner,
      String(size),
      location,
      ...moreColumns.map((key) => more[key] ?? ''),
    ]),
    objects: backups.map(({ time, isEncrypted, ...backup }) => ({
      time: isoSeconds(time),
      ...backup,
      encrypted: isEncrypted,
    })),
    isSorted: true,
  });
}
