/** Combines a member's own backup settings with the cluster's. The member's win, field by field. Pure. */
import type { StoredBackupSettings } from '../../database/tables/backup-settings-table.js';
import type { ClusterBackupSettings } from '../../protocol/cluster-backups.js';
import type { ParsedBackups } from '../../settings/backup-settings.js';
import { s3UrlOf, type S3Location } from '../../settings/s3-settings.js';
import { SETTINGS } from '../../settings/settings-table.js';
import type { ScheduleSettings } from './decide-schedule.js';

export const DEFAULT_KEEP = SETTINGS['backups.keep'].type.default;
export const DEFAULT_TIME_ZONE = 'UTC';

export interface EffectiveBackups extends ScheduleSettings {
  /** Empty if backups are not encrypted. */
  readonly recipients: readonly string[];
  readonly s3?: S3Location | undefined;
  /** The settings of the automatic backups, if the member's own schedule is meant for a destination of its own. */
  readonly ofAutomatic?: EffectiveBackups | undefined;
}

/** @param clusterS3 the destination in `stored` */
export function effectiveBackups(
  own: ParsedBackups,
  stored: StoredBackupSettings = { recipients: [] },
  clusterS3?: S3Location,
): EffectiveBackups {
  const { time, time_zone: timeZone = DEFAULT_TIME_ZONE } = stored;
  return {
    intervalMs: own.intervalMs ?? SETTINGS['backups.intervalMs'].type.default,
    daily: own.intervalMs === undefined && time !== undefined ? { time, timeZone } : undefined,
    keep: own.keep ?? stored.keep ?? DEFAULT_KEEP,
    keepHourly: own.keepHourly,
    keepDaily: own.keepDaily,
    recipients: own.recipients.length > 0 ? own.recipients : stored.recipients,
    s3: own.s3 ?? clusterS3,
    ofAutomatic:
      (own.s3 ?? own.directory) === undefined
        ? undefined
        : effectiveBackups({ automatic: true, recipients: [] }, stored),
  };
}

/** Describes the settings of `member` that an administrator cannot change for it. */
export function overridesOf(
  member: string,
  own: ParsedBackups,
): ClusterBackupSettings['overrides'] {
  const { automatic, directory, s3, recipients, intervalMs, keep, keepHourly, keepDaily } = own;
  const overrides = [
    ['automatic', 'automatic', !automatic && 'keeps no backups in its state directory'],
    ['directory', 'directory', directory && `stores its scheduled backups in ${directory}`],
    ['time', 'intervalMs', intervalMs && `takes a backup every ${describeInterval(intervalMs)}`],
    ['keep', 'keep', keep && `keeps the last ${keep}`],
    ['keep', 'keepHourly', keepHourly && `also keeps one for each of ${keepHourly} hours`],
    ['keep', 'keepDaily', keepDaily && `also keeps one for each of ${keepDaily} days`],
    ['recipients', 'recipients', recipients.length > 0 && 'encrypts with its own key'],
    ['s3', 's3.url', s3 && `uploads to ${s3UrlOf(s3)}`],
  ] as const;
  return overrides.flatMap(([setting, option, effect]) => {
    const names = `${SETTINGS[`backups.${option}`].variable} or backups.${option}`;
    return effect
      ? [{ member, setting, description: `${member} ${effect}, because it sets ${names}` }]
      : [];
  });
}

function describeInterval(ms: number): string {
  const duration = Temporal.Duration.from({ milliseconds: ms }).round({ largestUnit: 'days' });
  return duration.toLocaleString('en', { style: 'long' });
}
