/** Rejects the TypeORM options that would break a cluster or have no effect. */
import { z } from 'zod';

const SET_BY_DAEMON = 'cannot be set, because the daemon opens the database';
const USE_MIGRATIONS =
  'would change the schema under members that run another release: use the migrations option of MicroclusterModule';

/** The error message for each unsupported option. */
const UNSUPPORTED: ReadonlyMap<string, string> = new Map([
  ...['type', 'database', 'driver', 'engine', 'extra', 'poolSize', 'replication'].map(
    (name) => [name, SET_BY_DAEMON] as const,
  ),
  ...['synchronize', 'dropSchema', 'migrationsRun', 'migrations'].map(
    (name) => [name, USE_MIGRATIONS] as const,
  ),
  ['migrationsTableName', 'has no effect: the cluster records its schema version itself'],
  ['migrationsTransactionMode', 'has no effect: all pending migrations run in one transaction'],
  ['isolationLevel', 'has no effect: every transaction is serializable'],
  ['entities', 'cannot be set here: use the entities option of MicroclusterModule'],
]);

const optionalFlag = z.boolean({ error: 'must be true or false' }).optional();

/** TypeORM validates the remaining options. */
export const typeormOptions = z
  .looseObject(
    {
      autoLoadEntities: optionalFlag,
      sharedCommit: optionalFlag,
      consistency: z
        .enum(['leader', 'linearizable', 'local'], {
          error: "must be 'leader', 'linearizable' or 'local'",
        })
        .optional(),
      maxStalenessMs: z
        .custom<number>((ms) => typeof ms === 'number' && ms >= 0, {
          error: 'must be a number of milliseconds from 0 to Infinity',
        })
        .optional(),
      portedFrom: z
        .enum(['postgres', 'mysql'], { error: "must be 'postgres' or 'mysql'" })
        .optional(),
      allowDifferences: z
        .array(z.string(), { error: 'must be an array of SQL fragments' })
        .optional(),
    },
    { error: "must be an object with options of TypeORM's data source" },
  )
  .superRefine((options, context) => {
    for (const [name, message] of UNSUPPORTED) {
      if (Object.hasOwn(options, name)) {
        context.addIssue({ code: 'custom', path: [name], message });
      }
    }
  });
