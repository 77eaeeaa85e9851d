/** Seeded sequences of writes against a real memory limit. `SEED` repeats one sequence. */
import { expect, it } from 'vitest';
import { sql } from '../disk/ballast.js';
import { untilReady } from '../disk/small-disks.js';
import { Random } from '../faults/random.js';
import { canLimitMemory } from '../support/memory-limit.js';
import { APPLICATION, form, insertRows, logOf, machines, valueOf } from './machines.js';

const SEEDS = process.env['SEED'] ? [Number(process.env['SEED'])] : [1, 2, 3];
const STEPS = 120;

const SCHEMA = `CREATE TABLE history (body); CREATE TABLE pairs (key PRIMARY KEY, body) WITHOUT ROWID;
  ${insertRows(3000, "'small'")}`;

/** SQLite reads a whole key for each comparison, so many small rows would take minutes in an index with large ones. */
const INDEXES = {
  prefixes: '(substr(body, 1, 4000))',
  large_bodies: '(body) WHERE length(body) > 1000000',
};

function statementOf(random: Random): string {
  const bytes = random.pick([100, 4000, 100_000, 2_000_000, 15_000_000]);
  const total = random.pick([10_000, 1_000_000, 3_000_000, 7_000_000, 30_000_000, 400_000_000]);
  const rows = Math.min(Math.ceil(total / bytes), 50_000);
  const blob = `${random.pick(['randomblob', 'zeroblob'])}(${bytes})`;
  const some = `id IN (SELECT id FROM t ORDER BY id LIMIT ${rows} OFFSET ${random.integer(0, 2000)})`;
  const numbers = `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})`;
  const event = random.pick(['INSERT', 'UPDATE', 'DELETE']);
  const index = random.pick(['prefixes', 'large_bodies'] as const);
  return random.pick([
    insertRows(rows, blob),
    `UPDATE t SET body = ${blob} WHERE ${some}`,
    `UPDATE t SET body = ${blob} WHERE ${some}`,
    `${numbers} INSERT INTO t SELECT i, 1 FROM n WHERE true ON CONFLICT DO UPDATE SET body = ${blob}`,
    `${numbers} REPLACE INTO pairs SELECT random() % 1000, ${blob} FROM n`,
    `DELETE FROM t WHERE ${some} AND id % 3 = 0`,
    `CREATE TRIGGER IF NOT EXISTS on_${event} AFTER ${event} ON t BEGIN INSERT INTO history VALUES (randomblob(3000)); END`,
    `DROP TRIGGER IF EXISTS on_${event}`,
    `CREATE INDEX IF NOT EXISTS ${index} ON t ${INDEXES[index]}`,
    `DROP INDEX IF EXISTS ${index}`,
  ]);
}

function transactionOf(random: Random): string {
  const statements = Array.from({ length: random.pick([1, 1, 1, 6]) }, () => statementOf(random));
  // With an outdated schema, SQLite takes a trigger's IF EXISTS for a read, which needs the write lock beforehand.
  if (statements.length === 1 && !statements[0].includes('TRIGGER')) return statements[0];
  return `BEGIN IMMEDIATE; SAVEPOINT s; ${statements.join('; ')}; ${random.pick(['COMMIT', 'COMMIT', 'ROLLBACK'])}`;
}

it.runIf(canLimitMemory).for(SEEDS)(
  'no member is killed, and each restarts and accepts a delete, with seed %i',
  { timeout: 400_000 },
  async (seed) => {
    const random = new Random(seed);
    const sizes = Array.from({ length: seed % 2 === 0 ? 3 : 1 }, () => ({ memory: 400 }));
    const { cluster, limits } = await machines(sizes, APPLICATION);
    const { members } = cluster;
    await form(cluster, members);
    await valueOf(members[0], SCHEMA);

    const statuses = new Set<number>();
    for (let step = 0; step < STEPS; step += 1) {
      const transaction = transactionOf(random);
      const { status, error } = await sql(random.pick(members), transaction);
      expect([200, 507], `${transaction}: ${error}`).toContain(status);
      statuses.add(status);
    }
    await Promise.all(members.map((member) => member.kill()));
    await Promise.all(members.map((member) => member.start()));
    for (const member of members) await untilReady(member);

    await valueOf(members[0], 'DELETE FROM t WHERE id = (SELECT min(id) FROM t)');
    await valueOf(members[0], 'DELETE FROM history');
    expect(await valueOf(members[0], 'PRAGMA integrity_check')).toBe('ok');
    expect(statuses).toEqual(new Set([200, 507]));
    expect(limits.map(({ kills }) => kills)).toEqual(limits.map(() => 0));
    for (const member of members) expect(await logOf(member)).not.toContain('process-restarting');
  },
);
