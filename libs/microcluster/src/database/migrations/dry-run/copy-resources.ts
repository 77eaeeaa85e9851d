/** Decides whether a machine has the resources for a copy of the database, in addition to the database itself. */
import type { SqlEngine } from '@microcluster/dqlite';
import { readDatabaseSize } from '../../engine/database-size.js';
import { freeMemoryForDryRun } from '../../engine/memory-model.js';
import { processMemory } from '../../engine/process-memory.js';
import { readSpace } from '../../engine/space-guard.js';
import { NODE_BYTES } from '../../engine/temporary-space.js';

/**
 * A node stores the contents in both its Raft log and a snapshot, and then does the same with the migrations' writes.
 */
const DISK_FACTOR = 4;
const MIB = 1024 * 1024;

/** The size of the database and the free resources, in bytes. */
export interface Resources {
  readonly database: number;
  /** Free disk space, excluding the reserve and what an empty node takes. */
  readonly disk: number;
  readonly memory: number;
}

/** Describes the resource that is too scarce for a copy, or returns `undefined` if both suffice. */
export function describeShortage({ database, disk, memory }: Resources): string | undefined {
  const lacks = (what: string, has: number, needs: number): string | undefined =>
    has >= needs
      ? undefined
      : `it needs ${inMib(needs)} MiB of ${what}, and ${inMib(has)} are free`;
  return (
    lacks('disk', disk, database * DISK_FACTOR) ??
    lacks('memory', memory, freeMemoryForDryRun(database))
  );
}

/** @param reserved bytes of disk space that must stay free */
export async function measureResources(
  directory: string,
  sql: SqlEngine,
  reserved: number,
): Promise<Resources> {
  const { total, free } = await readDatabaseSize(sql);
  const unavailable = reserved + (sql.name === 'dqlite' ? NODE_BYTES : 0);
  return {
    database: total - free,
    disk: Math.max(0, (await readSpace(directory)).free - unavailable),
    memory: (await processMemory(process.pid)).available,
  };
}

function inMib(bytes: number): number {
  return Math.ceil(bytes / MIB);
}
