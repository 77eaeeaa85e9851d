/** Checks that writers get the write lock in time, and readers a connection, and names what holds them. */
import { longestHolders, WRITE_LOAD_SECONDS } from '../../protocol/write-load.js';
import { abbreviatedList, byName, formatList, reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

const NAMED_HOLDERS = 3;
/** A smaller share of the time is within the error of the samples. */
const MIN_PERCENT = 5;

const SHORTEN =
  'Shorten the transactions that hold the lock: move slow work out of them, or use batch() or sharedCommit. ' +
  'Otherwise send fewer writes. More members do not add capacity';
const SHED =
  'To reject the excess early and serve the rest, set maxWriteWaitMs on the public server';

const FREE_CONNECTIONS =
  'Read large results in pages instead of streaming them to slow clients, end transactions and release query ' +
  'runners sooner, and speed up slow queries. Otherwise raise poolSize';

export function checkOverload(facts: Facts): Finding[] {
  return [...checkWriteLock(facts), ...checkConnections(facts)];
}

function checkConnections(facts: Facts): Finding[] {
  return reportersOf(facts)
    .toSorted(byName)
    .flatMap(({ name, report: { connections_held_by: holders } }): Finding[] => {
      if (holders === undefined) return [];
      const problem = `The connection pool of ${name} is exhausted: further ${holders.join(', ')} must wait`;
      return [
        {
          severity: 'warning',
          check: 'connections',
          member: name,
          problem,
          repair: FREE_CONNECTIONS,
          console: null,
        },
      ];
    });
}

/** The cluster has one write lock, so its holder may be on another member than the writers that wait. */
function checkWriteLock(facts: Facts): Finding[] {
  const reporters = reportersOf(facts).toSorted(byName);
  const overloads = reporters.flatMap(({ name, report }) => {
    const overload = report.write_load?.overload;
    return overload === undefined ? [] : [{ name, ...overload }];
  });
  if (overloads.length === 0) return [];
  const seconds = (Math.max(...overloads.map(({ wait_ms }) => wait_ms)) / 1_000).toFixed(1);
  const rejected = overloads.reduce((total, overload) => total + overload.rejected, 0);
  const holders = describeHolders(facts);
  const details = [
    `about ${seconds} s on ${abbreviatedList(overloads.map(({ name }) => name))}`,
    ...(rejected > 0
      ? [`${rejected} requests were rejected in the last ${WRITE_LOAD_SECONDS} s`]
      : []),
    ...(holders.length > 0 ? [`the lock is held longest by ${formatList(holders)}`] : []),
  ];
  return [
    {
      severity: 'warning',
      check: 'overload',
      member: '',
      problem: `Writers are waiting for the write lock: ${details.join('; ')}`,
      repair: rejected > 0 ? SHORTEN : `${SHORTEN}. ${SHED}`,
      console: null,
    },
  ];
}

function describeHolders(facts: Facts): string[] {
  const all = longestHolders(
    reportersOf(facts).flatMap(({ report }) => report.write_load?.holders ?? []),
  );
  const totalMs = all.reduce((total, { held_ms }) => total + held_ms, 0);
  return all.slice(0, NAMED_HOLDERS).flatMap(({ name, held_ms }) => {
    const percent = Math.round((100 * held_ms) / totalMs);
    return percent >= MIN_PERCENT ? [`${name} (${percent}%)`] : [];
  });
}
