/** Which options of TypeORM an application may set; the others would break its cluster. */
import { z } from 'zod';

const SET_BY_DAEMON = 'is not for the application: the daemon opens the database';
const USE_MIGRATIONS =
  'would change the schema under members that run another release: use the migrations option of MicroclusterModule';

/** What is said of an option that cannot be set. */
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
  ['entities', 'is an option of MicroclusterModule itself; give them there'],
]);

/** What the options are, TypeORM finds out. */
export const typeormOptions = z
  .looseObject(
    { autoLoadEntities: z.boolean({ error: 'must be true or false' }).optional() },
    { error: "must be an object with options of TypeORM's data source" },
  )
  .superRefine((options, context) => {
    for (const [name, message] of UNSUPPORTED) {
      if (Object.hasOwn(options, name)) {
        context.addIssue({ code: 'custom', path: [name], message });
      }
    }
  });
