/** The table `core_update`, whose only row has the uploaded update file and the last rollout. */
import { z } from 'zod';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { isActive, rolloutSchema } from '../../protocol/updates.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** Both releases of a rollout use the record, so the schemas keep unknown fields. Any other change needs a new format. */
const recordSchema = z.looseObject({
  format: z.literal(1),
  upload: z
    .looseObject({
      id: z.string(),
      version: z.string(),
      notes: z.string(),
      digest: z.string(),
      /** The member from which the others copy the file. */
      source: z.string(),
      /** The member that does the dry run. */
      tester: z.string(),
    })
    .optional(),
  rollout: rolloutSchema
    .omit({ paused: true })
    .extend({
      /** The member that may install the release or roll it back. */
      turn: z.string().nullable(),
      /** Whether this is a waiting upgrade. */
      waiting: z.boolean(),
      /** Whether the start of the member that has the turn may end the compatibility with the previous release. */
      irreversible: z.boolean(),
      /** Whether that member must not stop yet. */
      hold: z.boolean().optional(),
      /** The members whose installer has not finished its rollback in time. */
      abandoned: z.array(z.string()).optional(),
      migration_seconds: z.number(),
    })
    .loose()
    .optional(),
  /** The last rollout whose release the members must keep. They roll back any other that has ended. */
  committed: z.string().optional(),
});
export type UpdateRecord = z.output<typeof recordSchema>;
export type StoredUpload = NonNullable<UpdateRecord['upload']>;
export type StoredRollout = NonNullable<UpdateRecord['rollout']>;

export const EMPTY_UPDATE_RECORD: UpdateRecord = { format: 1 };

/** It is not part of any schema version, and is created with its first row. */
export class UpdateTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** @throws MicroclusterError `CONFLICT` if a later release has written the record in another format */
  async read(): Promise<UpdateRecord> {
    const { data } = await this.parse();
    if (data !== undefined) return data;
    const reason =
      'A later release has stored the state of updates; install that release on this member';
    throw new MicroclusterError('CONFLICT', { reason });
  }

  /** Call it in a transaction. */
  async write(record: UpdateRecord): Promise<void> {
    const { executor } = this;
    await executor.execute('CREATE TABLE IF NOT EXISTS core_update (record TEXT NOT NULL)');
    await executor.execute('DELETE FROM core_update');
    await executor.execute('INSERT INTO core_update VALUES (?)', [JSON.stringify(record)]);
  }

  /** The version that a rollout is installing or rolling back. */
  async activeVersion(): Promise<string | undefined> {
    const rollout = (await this.parse()).data?.rollout;
    return rollout !== undefined && isActive(rollout) ? rollout.version : undefined;
  }

  /** @param operation such as `remove a member` @throws MicroclusterError `CONFLICT` during a rollout */
  async requireNoRollout(operation: string): Promise<void> {
    const version = await this.activeVersion();
    if (version === undefined) return;
    const reason = `Cannot ${operation} during the update to ${version}; wait for its end, or cancel it`;
    throw new MicroclusterError('CONFLICT', { reason });
  }

  private async parse(): Promise<z.ZodSafeParseResult<UpdateRecord>> {
    const [row] = (await hasTable(this.executor, 'core_update'))
      ? await this.executor.query('SELECT record FROM core_update')
      : [];
    return recordSchema.safeParse(row ? JSON.parse(String(row['record'])) : EMPTY_UPDATE_RECORD);
  }
}
