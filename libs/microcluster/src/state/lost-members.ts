/**
 * The members that recoveries have declared lost. The record outlives their removal, so that the doctor recognizes a
 * machine that still runs the old cluster. It is in the database directory, so it travels in the recovery archive, and a
 * rollback removes it.
 */
import path from 'node:path';
import { z } from 'zod';
import { STATE_LAYOUT } from './layout.js';
import { jsonFormat, StateFile } from './state-file.js';

const recordSchema = z.object({
  name: z.string(),
  address: z.string(),
  /** The certificate that the member had before the recovery, and its fingerprint. */
  previous: z.string(),
  fingerprint: z.string(),
  /** The marker certificate that has replaced it. */
  certificate: z.string(),
  /** The signed declarations of this side's recoveries, the newest last. All records have the same ones. */
  declarations: z.array(z.string()).optional(),
});
export type LostMemberRecord = z.output<typeof recordSchema>;

const file = new StateFile({
  entry: STATE_LAYOUT.lostMembers,
  format: jsonFormat(z.array(recordSchema)),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

/** The fingerprints of the members that a recovery has kept, until they have shown that they have loaded its archive. */
export const fencedMembersFile = new StateFile({
  entry: STATE_LAYOUT.fencedMembers,
  format: jsonFormat(z.array(z.string())),
  onCorrupt: { action: 'ignore' },
});

export function declarationsIn(records: readonly LostMemberRecord[]): string[] {
  return records[0]?.declarations ?? [];
}

export async function readLostMembers(stateDir: string): Promise<LostMemberRecord[]> {
  return (await file.read(path.join(stateDir, 'database'))) ?? [];
}

export function writeLostMembers(stateDir: string, records: LostMemberRecord[]): Promise<void> {
  const directory = path.join(stateDir, 'database');
  return records.length === 0 ? file.remove(directory) : file.write(directory, records);
}
