/** The backup settings that the cluster stores. Go Microcluster has no such endpoints. */
import { Inject, Injectable } from '@nestjs/common';
import { z } from 'zod';
import { isMissingRoute } from '../../client/missing-route.js';
import { Peers } from '../../cluster/peers/peers.js';
import { errorMessage } from '../../errors/causes.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { CORE_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import {
  AccessKeySeal,
  SEALING_KEY_PATH,
  sealingKeyReplySchema,
} from '../../operations/backup/access-key-seal.js';
import { BackupCatalog } from '../../operations/backup/backup-catalog.js';
import { BackupSettingsStore } from '../../operations/backup/backup-settings-store.js';
import {
  DEFAULT_KEEP,
  DEFAULT_TIME_ZONE,
  overridesOf,
} from '../../operations/backup/effective-settings.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { withTimeout } from '../../operations/backup/with-timeout.js';
import {
  BACKUP_TEST_PATH,
  backupSettingsChangeSchema,
  backupTestSchema,
  CLUSTER_BACKUP_SETTINGS_PATH,
  clusterBackupSettingsSchema,
  s3DestinationSchema,
  type ClusterBackupSettings,
} from '../../protocol/cluster-backups.js';
import { parseForm } from '../../protocol/parse-body.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';

const OVERRIDES_PATH = '/core/internal/backups/overrides';
const REFRESH_PATH = '/core/internal/backups/refresh';
const overridesSchema = clusterBackupSettingsSchema.pick({ overrides: true });
const refreshSchema = z.object({ from: z.string() });
const NOTICE_TIMEOUT_MS = 5_000;
const TEST_TIMEOUT_MS = 30_000;

@Injectable()
export class BackupSettingsEndpoints {
  constructor(
    private readonly settings: BackupSettingsStore,
    private readonly seal: AccessKeySeal,
    private readonly catalog: BackupCatalog,
    private readonly scheduled: ScheduledBackups,
    private readonly identity: MemberIdentity,
    private readonly peers: Peers,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {}

  @CoreRoute('GET', CLUSTER_BACKUP_SETTINGS_PATH, {
    scope: 'backup',
    doc: { summary: "Show the cluster's backup settings", reply: clusterBackupSettingsSchema },
  })
  async show({ signal }: CoreRequest): Promise<ClusterBackupSettings> {
    const [stored, answers] = await Promise.all([
      this.settings.read(signal),
      this.catalog.askOthers(OVERRIDES_PATH, overridesSchema, signal),
    ]);
    const overrides = [
      this.overrides(),
      ...answers.map((it) => ('answer' in it ? it.answer : unreported(it.member.name, it.error))),
    ]
      .flatMap((it) => it.overrides)
      .toSorted((a, b) => a.member.localeCompare(b.member, 'en', { numeric: true }));
    return {
      time: stored.time ?? null,
      time_zone: stored.time_zone ?? DEFAULT_TIME_ZONE,
      keep: stored.keep ?? DEFAULT_KEEP,
      recipients: stored.recipients,
      // The schema removes the encrypted access key.
      s3: stored.s3 === undefined ? null : s3DestinationSchema.parse(stored.s3),
      overrides,
    };
  }

  @CoreRoute('PATCH', CLUSTER_BACKUP_SETTINGS_PATH, {
    scope: 'backup:settings',
    audit: 'backup.configure',
    doc: {
      summary: "Change the cluster's backup settings",
      body: backupSettingsChangeSchema,
      reply: clusterBackupSettingsSchema,
    },
  })
  async change(request: CoreRequest): Promise<ClusterBackupSettings> {
    const { peers, identity } = this;
    const change = parseForm(backupSettingsChangeSchema, request.body, 'request');
    request.audit({ target: Object.keys(change).join(', ') });
    await this.settings.change(change);
    this.scheduled.restart();
    // A member that misses the notice reads the settings before its next backup.
    const notice = { body: { from: identity.name }, timeoutMs: NOTICE_TIMEOUT_MS };
    const [shown] = await Promise.all([
      this.show(request),
      peers.callEach(peers.others(), (it) => it.request('POST', REFRESH_PATH, notice), {
        atOnce: true,
      }),
    ]);
    return shown;
  }

  @CoreRoute('POST', BACKUP_TEST_PATH, {
    scope: 'backup:settings',
    audit: 'backup.test',
    doc: { summary: 'Test an S3 destination with a small object', body: backupTestSchema },
  })
  async test({ body, signal }: CoreRequest): Promise<void> {
    const { s3 } = parseForm(backupTestSchema, body ?? {}, 'request');
    const location = await this.settings.destination(s3, signal);
    const { S3Storage } = await import('../../operations/backup/storage/s3-storage.js');
    const storage = new S3Storage(location);
    try {
      await withTimeout('The test', TEST_TIMEOUT_MS, signal, (limited) => storage.test(limited));
    } catch (cause) {
      // The destination is at fault, not the daemon.
      throw new InvalidValueError(errorMessage(cause), { cause });
    }
  }

  @CoreRoute('GET', OVERRIDES_PATH, {
    allowedBeforeInit: true,
    doc: { summary: "Report this member's own backup settings", reply: overridesSchema },
  })
  overrides(): z.output<typeof overridesSchema> {
    const member = this.identity.name;
    return { overrides: overridesOf(member, this.args.backups) };
  }

  @CoreRoute('POST', REFRESH_PATH, {
    audit: false,
    doc: { summary: "Read the cluster's backup settings again", body: refreshSchema },
  })
  async refresh({ body, signal }: CoreRequest): Promise<void> {
    const { from } = parseForm(refreshSchema, body, 'request');
    await this.settings.copySealingKey(from, signal).finally(() => this.scheduled.restart());
  }

  @CoreRoute('GET', SEALING_KEY_PATH, {
    listeners: [CORE_LISTENER],
    allowedBeforeInit: true,
    doc: {
      summary: 'Send another member the key that encrypts the stored access key',
      reply: sealingKeyReplySchema,
    },
  })
  async sealingKey(): Promise<z.output<typeof sealingKeyReplySchema>> {
    return { key: (await this.seal.ownKey()) ?? null };
  }
}

function unreported(member: string, error: unknown): z.output<typeof overridesSchema> {
  const description = isMissingRoute(error)
    ? `${member} uses only its own settings until you upgrade it`
    : `${member} does not respond, so its own settings are not shown`;
  return { overrides: [{ member, setting: 'unknown', description }] };
}
