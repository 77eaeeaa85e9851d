/** Decides whether a machine has the resources for a copy of the database, in addition to the database itself. */
import { statfs } from 'node:fs/promises';
import { freemem } from 'node:os';
import type { SqlEngine } from '@microcluster/dqlite';

/**
 * A node stores the contents in both its Raft log and a snapshot, and then does the same with the migrations' writes.
 */
const TIMES_ON_DISK = 4;
/** A node holds the database and the transaction's changes in memory. */
const TIMES_IN_MEMORY = 3;
const MIB = 1024 * 1024;

/** The size of the database and the free resources, in bytes. */
export interface Room {
  readonly database: number;
  /** Free disk space, excluding the reserve. */
  readonly disk: number;
  readonly memory: number;
}

/** Describes the resource that is too scarce for a copy, or returns `undefined` if both suffice. */
export function lackingRoom({ database, disk, memory }: Room): string | undefined {
  const lacks = (what: string, has: number, needs: number): string | undefined =>
    has >= needs
      ? undefined
      : `it needs ${inMib(needs)} MiB of ${what}, and ${inMib(has)} are free`;
  return (
    lacks('disk', disk, database * TIMES_ON_DISK) ??
    lacks('memory', memory, database * TIMES_IN_MEMORY)
  );
}

/** @param reserved bytes of disk space that must stay free */
export async function roomIn(directory: string, sql: SqlEngine, reserved: number): Promise<Room> {
  const { rows } = await sql.run(
    'SELECT page_count * page_size FROM pragma_page_count, pragma_page_size',
  );
  const { bavail, bsize } = await statfs(directory);
  return {
    database: Number(rows[0]?.[0]),
    disk: Math.max(0, bavail * bsize - reserved),
    memory: freemem(),
  };
}

function inMib(bytes: number): number {
  return Math.ceil(bytes / MIB);
}
