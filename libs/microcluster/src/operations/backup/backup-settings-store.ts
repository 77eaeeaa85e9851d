/** Reads and changes the backup settings that the cluster stores. */
import type { CoreTables } from '../../cluster/records/core-tables.js';
import type { StoredBackupSettings } from '../../database/tables/backup-settings-table.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { BackupSettingsChange, S3DestinationChange } from '../../protocol/cluster-backups.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { S3Credentials } from '../../settings/s3-options.js';
import type { S3Location } from '../../settings/s3-settings.js';
import type { AccessKeySeal } from './access-key-seal.js';
import { effectiveBackups, type EffectiveBackups } from './effective-settings.js';
import {
  keptAccessKey,
  locationOf,
  parseS3Change,
  parseSchedule,
  type S3Destination,
} from './settings-change.js';

export interface BackupSettingsStoreDeps {
  readonly args: Pick<ParsedDaemonArgs, 'backups'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly seal: AccessKeySeal;
}

export class BackupSettingsStore {
  private last: StoredBackupSettings | undefined;

  constructor(private readonly deps: BackupSettingsStoreDeps) {}

  /** The settings in force for this member, as of the last read. */
  get lastKnown(): EffectiveBackups {
    const s3 = this.last?.s3;
    const location = s3 && this.locationWith(s3, s3.sealed_access_key);
    return effectiveBackups(this.deps.args.backups, this.last, location);
  }

  async read(signal?: AbortSignal): Promise<StoredBackupSettings> {
    const options = signal === undefined ? {} : { signal };
    this.last = await this.deps.coreTables.read((tables) => tables.backupSettings.read(), options);
    return this.last;
  }

  /** The settings in force for this member. */
  async effective(signal: AbortSignal): Promise<EffectiveBackups> {
    await this.read(signal);
    return this.lastKnown;
  }

  /** Call it when this member leaves its cluster. */
  forget(): void {
    this.last = undefined;
  }

  /** Copies the key that decrypts the stored access key, so that it survives the member that has created it. */
  async copySealingKey(from: string, signal: AbortSignal): Promise<void> {
    const { s3 } = await this.read(signal);
    if (s3 !== undefined) await this.unseal(s3.sealed_access_key, from);
  }

  /** @throws InvalidValueError, in which case nothing has changed */
  async change(change: BackupSettingsChange): Promise<void> {
    const { coreTables, seal } = this.deps;
    const fields = await parseSchedule(change);
    const { destination, credentials } = change.s3 ? parseS3Change(change.s3) : {};
    const store = (sealed?: string): Promise<void> =>
      coreTables.write(
        async ({ backupSettings }) => {
          const next = { ...(await backupSettings.read()), ...fields };
          if (change.s3 !== undefined) {
            next.s3 = destination && {
              ...destination,
              sealed_access_key: sealed ?? keptAccessKey(next.s3, destination),
            };
          }
          if (next.s3 !== undefined && next.recipients.length === 0) {
            throw new InvalidValueError(
              'Backups in S3 are encrypted, so the cluster needs a key; create one in the console, or with "microctl backups create-key FILE"',
            );
          }
          await backupSettings.write(next);
        },
        { idempotent: true },
      );
    await (credentials === undefined ? store() : seal.seal(credentials, store));
  }

  /**
   * The destination that `change` describes, without storing it. Without one, the destination in force.
   *
   * @throws InvalidValueError if it is invalid, or if there is none
   */
  async destination(
    change: S3DestinationChange | undefined,
    signal: AbortSignal,
  ): Promise<S3Location> {
    if (change === undefined) {
      const { s3 } = await this.effective(signal);
      if (s3 !== undefined) return s3;
      throw new InvalidValueError('The cluster has no S3 destination; set one first');
    }
    const { destination, credentials } = parseS3Change(change);
    if (credentials !== undefined) return locationOf(destination, credentials);
    return this.locationWith(destination, keptAccessKey((await this.read(signal)).s3, destination));
  }

  private locationWith(destination: S3Destination, sealed: string): S3Location {
    let credentials: Promise<S3Credentials> | undefined;
    return { ...locationOf(destination), credentials: () => (credentials ??= this.unseal(sealed)) };
  }

  private unseal(sealed: string, from?: string): Promise<S3Credentials> {
    const isCurrent = async () => (await this.read()).s3?.sealed_access_key === sealed;
    return this.deps.seal.unseal(sealed, isCurrent, from);
  }
}
