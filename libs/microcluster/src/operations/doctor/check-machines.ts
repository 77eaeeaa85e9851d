/** Checks the members' disk space and file systems. */
import { repairFor } from '../../errors/hints.js';
import { PROBLEMS } from '../../errors/problems.js';
import { sameAddress } from '../../protocol/address.js';
import type { Facts, FileSystemFault } from './facts.js';
import type { Finding } from './finding.js';
import { microctl, reportersOf, type Reporter } from './fact-queries.js';

const MIB = 2 ** 20;
/** The database needs headroom, because it writes new snapshots and log segments before it deletes old ones. */
const FREE_WARNING = { fraction: 0.1, bytes: 1024 * MIB };
const FREE_CRITICAL = { fraction: 0.02, bytes: 128 * MIB };
/** A smaller gain is not worth a command, because a member's log alone can be as large. */
const MIN_FREE_BYTES = 16 * MIB;
/** The share of a member's capacity from which the doctor warns. */
const CAPACITY_WARNING = 0.8;

export function checkMachines(facts: Facts): Finding[] {
  const reporters = reportersOf(facts);
  return [...limitReached(reporters), ...reporters.flatMap(capacity), ...reporters.flatMap(disk)];
}

export function checkFileSystems(facts: Facts): Finding[] {
  const faults = new Map<string, FileSystemFault>();
  if (facts.fileSystemFault) faults.set(facts.self?.name ?? '', facts.fileSystemFault);
  for (const { name, report } of reportersOf(facts)) {
    if (report.disk_is_tmpfs) faults.set(name, 'STATE_ON_TMPFS');
    if (report.disk_lacks_inodes) faults.set(name, 'INODES_EXHAUSTED');
  }
  return Array.from(faults, ([member, fault]) => ({
    // A daemon without a cluster may be meant for the embedded engine.
    severity: member === '' && fault === 'DIRECT_IO_UNSUPPORTED' ? 'warning' : 'critical',
    check: 'disk',
    member,
    problem: `${member || 'The daemon'} cannot ${fault === 'STATE_ON_TMPFS' ? 'rely on' : 'use'} its state directory: ${PROBLEMS[fault].description}`,
    repair: repairFor(fault),
    console: null,
  }));
}

function limitReached(reporters: readonly Reporter[]): Finding[] {
  if (!reporters.some(({ report }) => report.disk_limit_reached)) return [];
  return [
    {
      severity: 'critical',
      check: 'disk',
      member: '',
      problem: "The database has reached the limit of the voters' disks, so inserts are rejected",
      repair: 'Delete rows, or give the voters more disk space. Inserts then resume automatically',
      console: null,
    },
  ];
}

function capacity({ name, report }: Reporter): Finding[] {
  const { disk_needed: needed = 0, disk_capacity: available = 0 } = report;
  if (available === 0 || needed < available * CAPACITY_WARNING) return [];
  return [
    {
      severity: 'warning',
      check: 'disk',
      member: name,
      problem: `The database needs ${Math.ceil(needed / MIB)} MiB of disk space for its snapshots and its log, and ${name} has ${Math.floor(available / MIB)} MiB for them`,
      repair: `Delete rows, or give ${name} more disk space. Inserts are rejected while most voters have too little`,
      console: null,
    },
  ];
}

function disk({ name, address, report }: Reporter): Finding[] {
  const { disk_free: free, disk_total: total, database_size: database = 0 } = report;
  if (total === 0) return [];
  const below = (limit: { fraction: number; bytes: number }) =>
    free < Math.min(limit.fraction * total, limit.bytes);
  const isFull = report.disk_full === true && !report.disk_lacks_inodes;
  const rejected = sameAddress(report.leader, address) ? (report.rejected_write_size ?? 0) : 0;
  const consequence =
    (isFull && 'it rejects writes') ||
    (rejected > 0 && `a write of ${Math.ceil(rejected / MIB)} MiB did not fit`) ||
    (below(FREE_WARNING) && 'its database stops if the disk fills up') ||
    (free < database &&
      !report.disk_needed &&
      `a snapshot or a large write can need the database's size of ${Math.ceil(database / MIB)} MiB`);
  if (consequence === false) return [];
  return [
    {
      severity: isFull || below(FREE_CRITICAL) ? 'critical' : 'warning',
      check: 'disk',
      member: name,
      problem: `The disk of ${name} has ${Math.floor(free / MIB)} MiB free of ${Math.floor(total / MIB)} MiB; ${consequence}`,
      repair: `On ${name}, free space on the file system of the state directory`,
      console: null,
    },
  ];
}

/** Suggests a compaction when most of the database is free pages. */
export function checkFreePages(facts: Facts): Finding[] {
  const { database_size: size = 0, database_free: free = 0 } =
    reportersOf(facts).find(({ report }) => report.database_free)?.report ?? {};
  if (free < MIN_FREE_BYTES || free <= size / 2) return [];
  return [
    {
      severity: 'info',
      check: 'disk',
      member: '',
      problem: `Deleted data takes ${Math.floor(free / MIB)} MiB of the database's ${Math.ceil(size / MIB)} MiB, in the memory and on the disk of the members`,
      repair: `Unless new data will fill that space, run: ${microctl(facts, 'database compact')}`,
      console: null,
    },
  ];
}
