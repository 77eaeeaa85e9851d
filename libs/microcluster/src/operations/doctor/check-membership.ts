/** Checks that the member table and the Raft configuration list the same members. */
import { repairFor } from '../../errors/hints.js';
import { sameAddress } from '../../protocol/address.js';
import { removalInConsole } from './console-repair.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { microctl, nodesOf } from './fact-queries.js';

/** A heartbeat older than this means that heartbeat rounds have stopped. */
const STALE_HEARTBEAT_MS = 120_000;

export function checkMembership(facts: Facts): Finding[] {
  const { table } = facts;
  const nodes = nodesOf(facts);
  if (table === undefined || nodes === undefined || facts.isTableStale === true) return [];
  if (table.length === 0 && nodes.length > 0) {
    return [
      {
        severity: 'critical',
        check: 'membership',
        member: '',
        problem: 'The member table is empty: all of its rows were deleted',
        repair: repairFor('MEMBER_TABLE_EMPTY'),
        console: null,
      },
    ];
  }
  const findings: Finding[] = [];
  for (const row of table) {
    const node = nodes.find(({ address }) => sameAddress(address, row.address));
    const remove = microctl(facts, `cluster remove ${row.name} --force`);
    if (node === undefined) {
      findings.push({
        severity: 'warning',
        check: 'membership',
        member: row.name,
        problem:
          row.role === 'PENDING'
            ? `${row.name} has started to join at ${row.address} but is not in the Raft configuration yet`
            : `${row.name} is in the member table at ${row.address}, but not in the Raft configuration`,
        repair:
          row.role === 'PENDING' ? `If no join is in progress, run: ${remove}` : `Run: ${remove}`,
        console: removalInConsole(
          row.name,
          row.role === 'PENDING'
            ? `If no join is in progress, remove ${row.name}`
            : `Remove ${row.name}`,
        ),
      });
      continue;
    }
    const age = facts.now.getTime() - row.last_heartbeat.getTime();
    const isKnown = row.last_heartbeat.getUTCFullYear() > 1;
    if (isKnown && age > STALE_HEARTBEAT_MS && row.status === 'ONLINE') {
      findings.push({
        severity: 'warning',
        check: 'membership',
        member: row.name,
        problem: `${row.name} is online, but its last heartbeat from the leader is ${Math.round(age / 1_000)} s old`,
        repair: repairFor('HEARTBEAT_STALE'),
        console: null,
      });
    }
  }
  for (const node of nodes) {
    if (table.some((row) => sameAddress(row.address, node.address))) continue;
    const known = facts.members.find(({ address }) => sameAddress(address, node.address));
    const name = known?.name || 'NAME';
    findings.push({
      severity: 'warning',
      check: 'membership',
      member: known?.name ?? '',
      problem: `The Raft configuration has a ${node.role} at ${node.address} that is not in the member table`,
      repair: `Run: ${microctl(facts, `cluster remove ${name} --address ${node.address} --force`)}`,
      // The console removes only the members that the table has.
      console: null,
    });
  }
  return findings;
}
