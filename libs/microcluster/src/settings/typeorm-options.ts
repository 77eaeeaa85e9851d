/** Which options of TypeORM an application may set; the others would break its cluster. */
import { z } from 'zod';

const OPENED_BY_US = 'is not for the application: the daemon opens the database';
const SCHEMA_BY_UPDATES =
  'would change the schema under members that run another release: use the migrations option of MicroclusterModule';

/** What is said of an option that cannot be set. */
const REFUSED: ReadonlyMap<string, string> = new Map([
  ...['type', 'database', 'driver', 'engine', 'extra', 'poolSize', 'replication'].map(
    (name) => [name, OPENED_BY_US] as const,
  ),
  ...['synchronize', 'dropSchema', 'migrationsRun', 'migrations'].map(
    (name) => [name, SCHEMA_BY_UPDATES] as const,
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
    for (const [name, message] of REFUSED) {
      if (Object.hasOwn(options, name)) {
        context.addIssue({ code: 'custom', path: [name], message });
      }
    }
  });
