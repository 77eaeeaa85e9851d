/** Creates the tables and views that an export's target lacks, in the caller's transaction. */
import { createMetadataTable } from '@microcluster/dqlite/internal';
import { Table, TableForeignKey, View, type EntityMetadata, type QueryRunner } from 'typeorm';
import { quoteAlways } from '../../database/sql/sql-literals.js';
import { adaptColumn } from './postgres-types.js';
import type { ServerType } from './server.js';
import { attempt } from './transfer.js';

/** SQL in an entity may be written for another database. A part that PostgreSQL rejects is reported and left out. */
export class PostgresSchema {
  readonly replacedTypes = new Set<string>();
  readonly omissions: string[] = [];
  private readonly created: { readonly entity: EntityMetadata; readonly table: Table }[] = [];

  constructor(
    private readonly server: QueryRunner,
    private readonly portedFrom: ServerType | undefined,
  ) {}

  /** Creates only the columns and keys. Call {@link complete} after the rows have been inserted. */
  async createTable(entity: EntityMetadata): Promise<void> {
    const { server } = this;
    for (const column of entity.columns) {
      const change = adaptColumn(column, this.portedFrom);
      if (change !== undefined) this.replacedTypes.add(change);
    }
    const table = Table.create(entity, server.dataSource.driver);
    await this.createPrerequisites(entity, table);
    this.created.push({ entity, table });
    const bare = Object.assign(table.clone(), { checks: [], indices: [] });
    for (const column of bare.columns) delete column.default;
    const create = (): Promise<void> => server.createTable(bare, false, false, false);
    const computed = bare.columns.filter(({ asExpression }) => asExpression);
    if (computed.length > 0) {
      const names = computed.map(({ name }) => `${entity.tableName}.${name}`).join(', ');
      if (await this.tryTo(`the expression of ${names}`, create)) return;
      for (const column of computed) delete column.asExpression;
    }
    await create();
  }

  /** @param hasTable whether the target has the table of an entity */
  async complete(hasTable: (entity: EntityMetadata) => boolean): Promise<void> {
    const { server } = this;
    for (const { entity, table } of this.created) {
      await this.addExpressions(entity, table);
    }
    // Create foreign keys last, because one can depend on a unique index of another table.
    for (const { entity, table } of this.created) {
      for (const key of entity.foreignKeys) {
        const create = (): Promise<void> =>
          server.createForeignKey(table, TableForeignKey.create(key, server.dataSource.driver));
        if (hasTable(key.referencedEntityMetadata)) await create();
        else await this.tryTo(`a foreign key of ${entity.tableName}`, create);
      }
    }
  }

  /** Repeats until no further view can be created, because views can depend on each other. */
  async createViews(entities: readonly EntityMetadata[]): Promise<void> {
    const { server } = this;
    const failures = new Map<EntityMetadata, string>();
    for (const entity of entities) {
      const failure = await attempt(server, async () => {
        await this.createPrerequisites(entity);
        await server.createView(View.create(entity, server.dataSource.driver), true);
      });
      if (failure !== undefined) failures.set(entity, failure);
    }
    if (failures.size < entities.length) return this.createViews([...failures.keys()]);
    for (const [{ tableName }, failure] of failures) {
      this.omissions.push(`the view ${tableName}: ${failure}`);
    }
  }

  private async createPrerequisites(entity: EntityMetadata, table?: Table): Promise<void> {
    const { server } = this;
    for (const schema of [server.dataSource.driver.schema, entity.schema]) {
      if (schema && !(await server.hasSchema(schema))) await server.createSchema(schema);
    }
    await createMetadataTable(server);
    if (table?.columns.some(({ type }) => type === 'citext')) await this.createExtension('citext');
  }

  private async addExpressions({ schema, tableName }: EntityMetadata, table: Table): Promise<void> {
    const { server } = this;
    const path = [...(schema ? [schema] : []), tableName].map(quoteAlways).join('.');
    for (const column of table.columns.filter((it) => it.default !== undefined)) {
      const sql = String(column.default);
      await this.tryTo(`the default of ${tableName}.${column.name}`, async () => {
        if (sql.includes('uuid_generate')) await this.createExtension('uuid-ossp');
        await server.query(
          `ALTER TABLE ${path} ALTER ${quoteAlways(column.name)} SET DEFAULT ${sql}`,
        );
      });
    }
    // Iterate over a copy, because TypeORM appends what it creates to the table's lists.
    const { checks, indices } = table.clone();
    for (const it of checks) {
      await this.tryTo(`the check ${it.expression} of ${tableName}`, () =>
        server.createCheckConstraint(table, it),
      );
    }
    for (const it of indices) {
      // Build the index normally, because a transaction cannot build one concurrently.
      it.isConcurrent = false;
      await this.tryTo(`the index ${it.name} of ${tableName}`, () => server.createIndex(table, it));
    }
  }

  private async createExtension(name: string): Promise<void> {
    await this.server.query(`CREATE EXTENSION IF NOT EXISTS "${name}"`);
  }

  private async tryTo(subject: string, create: () => Promise<void>): Promise<boolean> {
    const failure = await attempt(this.server, create);
    if (failure !== undefined) this.omissions.push(`${subject}: ${failure}`);
    return failure === undefined;
  }
}
