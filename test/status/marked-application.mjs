#!/usr/bin/env node
/**
 * An application with a library and an entity, whose release is chosen at each start. Environment variables:
 *
 * - `RELEASE` and `LIBRARY`: the numbers of their migrations. The second is an expand, the third a contract, and the
 *   fourth is unmarked.
 * - `EXTENSION`: a marked API extension.
 * - `CONSOLE_ADDRESS`: where to serve the console.
 */
import { Module } from '@nestjs/common';
import { contract, expand, MicroclusterModule, runDaemon } from '@microcluster/nest';
import { EntitySchema } from 'typeorm';

const { RELEASE = '1', LIBRARY = '1', EXTENSION, CONSOLE_ADDRESS: address } = process.env;

function migrationsOf(table, count) {
  const create = (sql) => sql.execute(`CREATE TABLE ${table} (id INTEGER PRIMARY KEY, text, flag)`);
  const addDueDate = (sql) => sql.execute(`ALTER TABLE ${table} ADD due`);
  const dropFlag = (sql) => sql.execute(`ALTER TABLE ${table} DROP flag`);
  const renameDueDate = (sql) => sql.execute(`ALTER TABLE ${table} RENAME due TO deadline`);
  return [create, expand(addDueDate), contract(dropFlag), renameDueDate].slice(0, Number(count));
}

const columns = { id: { type: 'integer', primary: true }, text: { type: 'text' } };

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: `${RELEASE}.${LIBRARY}.0`,
      entities: [new EntitySchema({ name: 'Note', tableName: 'notes', columns })],
      migrations: migrationsOf('notes', RELEASE),
      apiExtensions: EXTENSION ? [expand(EXTENSION)] : [],
    }),
    MicroclusterModule.forFeature({ name: 'tags', migrations: migrationsOf('tags', LIBRARY) }),
    ...(address
      ? [(await import('@microcluster/console')).ConsoleModule.forRoot({ address })]
      : []),
  ],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
