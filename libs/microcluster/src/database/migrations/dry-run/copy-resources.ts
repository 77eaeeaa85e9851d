/** Decides whether a machine has the resources for a copy of the database, in addition to the database itself. */
import { statfs } from 'node:fs/promises';
import { freemem } from 'node:os';
import type { SqlEngine } from '@microcluster/dqlite';
import { readDatabaseSize } from '../../engine/database-size.js';

/**
 * A node stores the contents in both its Raft log and a snapshot, and then does the same with the migrations' writes.
 */
const DISK_FACTOR = 4;
/** A node holds the database and the transaction's changes in memory. */
const MEMORY_FACTOR = 3;
const MIB = 1024 * 1024;

/** The size of the database and the free resources, in bytes. */
export interface Resources {
  readonly database: number;
  /** Free disk space, excluding the reserve. */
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
    lacks('disk', disk, database * DISK_FACTOR) ?? lacks('memory', memory, database * MEMORY_FACTOR)
  );
}

/** @param reserved bytes of disk space that must stay free */
export async function measureResources(
  directory: string,
  sql: SqlEngine,
  reserved: number,
): Promise<Resources> {
  const { total, free } = await readDatabaseSize(sql);
  const { bavail, bsize } = await statfs(directory);
  return {
    database: total - free,
    disk: Math.max(0, bavail * bsize - reserved),
    memory: freemem(),
  };
}

function inMib(bytes: number): number {
  return Math.ceil(bytes / MIB);
}
