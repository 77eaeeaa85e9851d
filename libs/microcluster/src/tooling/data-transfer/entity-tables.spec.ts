import { DataSource, EntitySchema } from 'typeorm';
import { expect, it } from 'vitest';
import type { ServerTable } from './catalog.js';
import { entityTables, onlySourceOf } from './entity-tables.js';

const entity = (name: string, schema?: string): EntitySchema =>
  new EntitySchema({
    name,
    tableName: 'member',
    columns: { id: { type: 'int', primary: true } },
    ...(schema && { schema }),
  });

function tableIn(schema: string, isVisible: boolean): ServerTable {
  const path = `${schema}.member`;
  return {
    name: 'member',
    schema,
    path,
    isVisible,
    isView: false,
    columns: [],
    keys: [],
    rules: [],
  };
}

it("rejects two entities of one table if the server's search path gives them different tables", async () => {
  const entities = [entity('Buyer'), entity('Clerk', 'public')];
  const server = new DataSource({ type: 'postgres', entities });
  await server['buildMetadatas']();
  const sourcesIn = (...catalog: ServerTable[]): unknown[] =>
    entityTables(server, server, []).map((table) => onlySourceOf(catalog, table, server)?.path);

  expect(sourcesIn(tableIn('public', true))).toEqual(['public.member']);
  expect(() => sourcesIn(tableIn('shop', true), tableIn('public', false))).toThrow(
    'shop.member and public.member would become the one table member',
  );
});
