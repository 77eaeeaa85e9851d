import { describe, expect, it } from 'vitest';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { LastSeenMembers } from './last-seen-members.js';

/** A database with one member. It fails once `isLost` is set. */
function databaseOf(name: string): SqlExecutor & { isLost: boolean } {
  const row = {
    id: 1,
    name,
    address: '127.0.0.1:1',
    certificate: 'certificate',
    schema_internal: 6,
    schema_external: 0,
    heartbeat: '2026-01-02T03:04:05Z',
    role: 'voter',
    api_extensions: '[]',
  };
  return {
    isLost: false,
    async query() {
      if (this.isLost) throw new Error('no leader');
      return [row];
    },
    execute: () => Promise.reject(new Error('unexpected write')),
  };
}

describe('the cached member list', () => {
  it('is the last list that was read successfully', async () => {
    const seen = new LastSeenMembers();
    const database = databaseOf('n1');
    const table = seen.watch(database, database);
    expect(seen.of(database)).toBeUndefined();
    await table.list();
    database.isLost = true;
    await expect(table.list()).rejects.toThrow('no leader');
    expect(seen.of(database)?.rows.map(({ name }) => name)).toEqual(['n1']);
  });

  it('is not returned for a different database', async () => {
    const seen = new LastSeenMembers();
    const [left, joined] = [databaseOf('n1'), databaseOf('n2')];
    await seen.watch(left, left).list();
    expect(seen.of(joined)).toBeUndefined();
  });
});
