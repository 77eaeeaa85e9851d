/** Decides whether the members can take part in a compaction. Pure. */
import { MEMORY_FACTORS } from '../../database/engine/memory-model.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { needsRoom, type SurveyedMember } from '../resources/storage-survey.js';

const MIB = 2 ** 20;
/** A member stores the remaining data as an entry and as a snapshot, before it deletes its old files. */
const DISK_FACTOR = 2;
/** Leaves room above a member's minimum for a new log segment, and for other writes. */
const MINIMUM_FACTOR = 1.25;
/** The data is one entry, which the pinned engine of version 0.4 writes at once. Linux writes less than 2 GiB. */
const MAX_DATA_BYTES = 2000 * MIB;

export type CompactionMember = Omit<SurveyedMember, 'address'>;

/**
 * An offline member is no obstacle, because it later receives a snapshot, which every engine can install.
 *
 * @param data the bytes that will remain
 * @throws MicroclusterError `CANNOT_COMPACT` or `NO_ROOM_TO_COMPACT`
 */
export function requireCompactable(data: number, members: readonly CompactionMember[]): void {
  if (data > MAX_DATA_BYTES) {
    throw cannotCompact(
      `it has ${Math.ceil(data / MIB)} MiB of data, and at most ${MAX_DATA_BYTES / MIB} MiB can be rewritten; delete ` +
        'more, or restore a backup into a new cluster',
    );
  }
  for (const member of members) requireEngine(member);
  const voters = members.filter(({ role }) => role === 'voter').length;
  for (const { name, role, storage } of members) {
    if (typeof storage === 'string' || !needsRoom(role, storage, members)) continue;
    const kept = role === 'voter' && voters === 1 ? 0 : storage.disk_minimum * MINIMUM_FACTOR;
    requireRoom(name, 'disk space', storage.disk_free, data * DISK_FACTOR + kept);
    requireRoom(name, 'memory', storage.memory_available, data * MEMORY_FACTORS.compaction);
  }
}

function requireEngine({ name, storage }: CompactionMember): void {
  if (storage === 'unknown') {
    throw cannotCompact(`${name} does not report its engine; try again, or run "microctl doctor"`);
  }
  if (storage === 'unsupported') {
    throw cannotCompact(`${name} runs Go Microcluster; upgrade it first`);
  }
}

function requireRoom(member: string, resource: string, free: number, needed: number): void {
  if (free >= needed) return;
  throw new MicroclusterError('NO_ROOM_TO_COMPACT', {
    member,
    resource,
    needed: Math.ceil(needed / MIB),
    free: Math.floor(free / MIB),
  });
}

export function cannotCompact(reason: string): MicroclusterError {
  return new MicroclusterError('CANNOT_COMPACT', { reason });
}
