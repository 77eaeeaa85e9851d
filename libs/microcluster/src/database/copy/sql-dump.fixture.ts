/** Test support: returns a whole dump as one string. */
import type { ConnectionSource } from '../sql/any-connection.js';
import { limits } from '../sql/sql-batch.fixture.js';
import { writeDump, type DumpOptions } from './sql-dump.js';

export async function dumpDatabase(engine: ConnectionSource, options: Omit<DumpOptions, 'limits'>) {
  let text = '';
  await writeDump(engine, { ...options, limits }, async (sql) => void (text += sql));
  return text;
}
