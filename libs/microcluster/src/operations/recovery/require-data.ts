/** Checks that a database directory contains the cluster's data. A spare has a directory, but no copy of the log. */
import { describeLastEntry } from '@microcluster/dqlite';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/** @throws MicroclusterError `CONFLICT` if the Raft log is empty */
export async function requireData(database: string): Promise<void> {
  if ((await describeLastEntry(database)) !== undefined) return;
  throw spareHasNoDataError(database);
}

export function spareHasNoDataError(database: string): MicroclusterError {
  const reason =
    `${database} has no copy of the cluster's data, because this member is a spare or has not loaded it yet; ` +
    'use a voter or a stand-by (see microctl cluster list --local)';
  return new MicroclusterError('CONFLICT', { reason });
}
