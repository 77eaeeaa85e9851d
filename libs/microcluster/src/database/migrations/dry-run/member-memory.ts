/** Derives the cluster's memory limits from the members' reports, for a leader whose engine does not report them. */
import type { SqlCallOptions, SqlExecutor } from '@microcluster/dqlite';
import { z } from 'zod';
import { mapWithLimit } from '../../../async/concurrency-limiter.js';
import { readMemberCredentials } from '../../../client/member-files.js';
import { MicroclusterClient } from '../../../client/microcluster-client.js';
import { REPORT_PATH } from '../../../protocol/report-path.js';
import { usableMemory } from '../../engine/memory-model.js';

const REQUEST_TIMEOUT_MS = 5_000;
/** Internal migration 5 renames the table. */
const TABLE = `SELECT name FROM sqlite_master WHERE name IN ('core_cluster_members', 'internal_cluster_members')
  ORDER BY name`;
const reportSchema = z.object({ memory: z.object({ total: z.number().positive() }) });

/** Usable memory, in bytes. */
export interface MemberMemory {
  /** Of a majority of the voters. */
  readonly majority: number;
  /** Of the smallest member that must hold a transaction. */
  readonly smallest: number;
}

/** Asks the voters and stand-bys for their total memory. */
export async function surveyMemory(
  sql: Pick<SqlExecutor, 'run'>,
  stateDir: string,
  options: SqlCallOptions,
): Promise<MemberMemory> {
  const table = (await sql.run(TABLE, [], options)).rows[0]?.[0];
  const query = `SELECT address, role FROM ${String(table)} WHERE role IN ('voter', 'stand-by')`;
  const rows = table === undefined ? [] : (await sql.run(query, [], options)).rows;
  const members = await mapWithLimit(rows, async ([address, role]) => ({
    role,
    total: await requestTotal(stateDir, String(address), options.signal),
  }));
  return memoryOf(members);
}

/** A member that reports no memory counts as unlimited, so that only reported figures can fail a dry run. */
export function memoryOf(
  members: readonly { readonly role: unknown; readonly total: number | undefined }[],
): MemberMemory {
  const totalsOf = (role: string): number[] =>
    members.filter((it) => it.role === role).map(({ total }) => total ?? Infinity);
  const voters = totalsOf('voter').toSorted((a, b) => b - a);
  // The stand-by of an only voter does not limit a transaction.
  const standBys = voters.length > 1 ? totalsOf('stand-by') : [];
  const usable = (total: number): number => usableMemory({ own: 0, available: Infinity, total });
  const majority = usable(voters[Math.floor(voters.length / 2)] ?? Infinity);
  // A voter that reports no memory enforces no limit either, and it may lead during the migrations.
  if (majority === Infinity) return { majority, smallest: Infinity };
  return { majority, smallest: usable(Math.min(...voters, ...standBys)) };
}

async function requestTotal(
  stateDir: string,
  address: string,
  signal: AbortSignal | undefined,
): Promise<number | undefined> {
  let client: MicroclusterClient | undefined;
  try {
    const credentials = await readMemberCredentials(stateDir);
    client = new MicroclusterClient({ address, checkRecipient: true, ...credentials });
    const options = { timeoutMs: REQUEST_TIMEOUT_MS, ...(signal && { signal }) };
    const report = await client.request('GET', REPORT_PATH, options);
    return reportSchema.safeParse(report).data?.memory.total;
  } catch {
    signal?.throwIfAborted();
    return undefined;
  } finally {
    await client?.close();
  }
}
