/** Reads what a worker has to do. */
import { Injectable } from '@nestjs/common';
import { checkedNow, ServiceDatabase } from '../common/service-database.js';
import { FIRST_TOKEN_OF_EPOCH } from '../leases/lease-table.js';
import { firstBlockedJobs, IS_KEY_BUSY, IS_STARTABLE, runningCount } from './concurrency-limits.js';
import { IS_ABANDONED } from './job-claims.js';
import { inStartOrder } from './job-schema.js';
import { DELAYED_JOBS, DUE_SUCCESSORS, FUTURE_DELAYS } from './job-transitions.js';
import { identityOf } from './member-identities.js';
import {
  boundName,
  identityIn,
  isBound,
  jobNameIn,
  parseStoredName,
  storedNames,
  type StoredName,
} from './stored-names.js';

type Flag = 0 | 1;

/** A stored name that has jobs to start, and is not paused. */
export interface ReadyQueue extends StoredName {
  readonly storedName: string;
  /** The numbers of its first waiting job, and of its oldest blocked job that can start. */
  readonly waiting: number | null;
  readonly blocked: number | null;
  /** How many waiting and blocked jobs could start now, as far as the read has counted. Waiting bound jobs count as one. */
  readonly startable: number;
  /** How many handlers of the name run in the cluster. */
  readonly running: number;
  /** The concurrency key that keeps the first waiting job from starting. */
  readonly blockingKey: string | null;
  /** Its first suspect whose key is free. `running` counts the handlers of the name in the cluster. */
  readonly suspect: {
    readonly number: number;
    readonly crashes: number;
    readonly isLastAttempt: Flag;
    readonly running: number;
  } | null;
}

export interface Backlog {
  /** The jobs that are bound to no member, or to this one. */
  readonly ready: readonly ReadyQueue[];
  /** The jobs that are bound to other members. Only a read that counts finds them. */
  readonly boundToOthers: readonly ReadyQueue[];
  /** The highest number of any job. */
  readonly newest: number;
  /** The time until the next delay ends. Zero or negative if one has ended. */
  readonly nextDelayMs: number | null;
  /** The ids of the active jobs that were canceled. */
  readonly canceled: readonly string[];
  /** A lease with a lower token is older than the last restore. */
  readonly firstToken: number;
  readonly hasAbandoned: Flag;
  /** It ignores the suspects that are bound to other members, which may be offline for a long time. */
  readonly hasSuspects: Flag;
  readonly hasDueSuccessors: Flag;
  readonly hasWaiters: Flag;
  readonly hasFutureDelays: Flag;
}

/** `startable` counts only the waiting jobs. */
interface ReadyRow extends Omit<ReadyQueue, keyof StoredName | 'blocked'> {
  readonly blocked: readonly [first: number | null, count: number];
}

interface BacklogRow extends Omit<Backlog, 'ready' | 'boundToOthers'> {
  readonly ready: readonly ReadyRow[];
  readonly identity: string | null;
}

const NOW = checkedNow('?1');
const IDENTITY = identityOf('?4');

/** This member's stored names for the names in `?2`. If `?3` asks for counts, also all others that have jobs. */
const NAMES = `SELECT value FROM json_each(?2)
  UNION SELECT ${boundName('value', IDENTITY)} FROM json_each(?2) WHERE ${IDENTITY} IS NOT NULL
  UNION SELECT name FROM (${storedNames(`iif(?3 > 0, '["waiting", "blocked", "suspect"]', NULL)`)})`;
const NAME = jobNameIn('value');

const HAS_BLOCKED = `EXISTS (SELECT 1 FROM cluster_jobs WHERE state = 'blocked' AND name = value)`;
const STARTABLE_BLOCKED = `cluster_jobs AS job WHERE number IN (${firstBlockedJobs('value')}) AND ${IS_STARTABLE}`;

const READY = `SELECT json_group_array(json_object(
    'storedName', value,
    'waiting', (SELECT number FROM ${inStartOrder('waiting', 'value')}),
    'blocked', json(iif(${HAS_BLOCKED}, (SELECT json_array(min(number), count(*)) FROM ${STARTABLE_BLOCKED}), '[null, 0]')),
    'startable', iif(${isBound('value')}, EXISTS (SELECT 1 FROM ${inStartOrder('waiting', 'value')}),
        (SELECT total(can_start) FROM (SELECT ${IS_STARTABLE} AS can_start FROM ${inStartOrder('waiting', 'value')} LIMIT ?3 + 0))),
    'running', ${runningCount(NAME)},
    'blockingKey', (SELECT iif(${IS_STARTABLE}, NULL, concurrency_key) FROM ${inStartOrder('waiting', 'value')}),
    'suspect', json((
      SELECT json_object('number', number, 'crashes', suspect,
          'isLastAttempt', attempts + 1 >= coalesce(max_attempts, 1), 'running', ${runningCount(NAME)})
        FROM ${inStartOrder('suspect', 'value', `NOT ${IS_KEY_BUSY}`)}))))
  FROM (${NAMES})
  WHERE ${NAME} NOT IN (SELECT name FROM cluster_paused_queues)
    AND EXISTS (SELECT 1 FROM cluster_jobs WHERE state IN ('waiting', 'blocked', 'suspect') AND name = value)`;

/**
 * The driver scans the column list of a long query on every call, so the outer list is short. It also parses a query
 * with 100 or more ANDs and ORs each time, and probes a long one that names a table with a date, such as the members'.
 */
const BACKLOG = `SELECT json FROM (SELECT json_object(
  'ready', json((${READY})),
  'identity', ${IDENTITY},
  'newest', (SELECT coalesce(max(number), 0) FROM cluster_jobs),
  'nextDelayMs', (SELECT min(run_at) FROM ${DELAYED_JOBS}) - ${NOW},
  'canceled', json((SELECT json_group_array(id) FROM cluster_jobs INDEXED BY cluster_jobs_canceled
    WHERE state = 'active' AND canceled IS NOT NULL)),
  'firstToken', ${FIRST_TOKEN_OF_EPOCH},
  'hasAbandoned', EXISTS (SELECT 1 FROM cluster_jobs WHERE ${IS_ABANDONED}),
  'hasSuspects', EXISTS (SELECT 1 FROM cluster_jobs WHERE state = 'suspect'
    AND iif(${isBound('name')}, ${identityIn('name')} = ${IDENTITY}, true)),
  'hasDueSuccessors', EXISTS (${DUE_SUCCESSORS}),
  'hasFutureDelays', EXISTS (SELECT 1 FROM ${FUTURE_DELAYS}),
  'hasWaiters', EXISTS (SELECT 1 FROM cluster_job_waiters)) AS json)`;

@Injectable()
export class JobBacklog {
  constructor(private readonly database: ServiceDatabase) {}

  /**
   * @param memberId the ID of this member's row
   * @param names the names that this member has handlers for
   * @param maxCount how many waiting jobs of a name to count. Unless it is 0, the result includes all other names.
   */
  async read(memberId: number | null, names: readonly string[], maxCount = 0): Promise<Backlog> {
    const [row] = await this.database.query<{ json: string }>(BACKLOG, [
      this.database.earliest,
      JSON.stringify(names),
      maxCount,
      memberId,
    ]);
    const backlog: BacklogRow = JSON.parse(row?.json ?? '');
    const queues = backlog.ready.map(({ blocked: [blocked, count], ...queue }) => ({
      ...queue,
      ...parseStoredName(queue.storedName),
      blocked,
      startable: queue.startable + count,
    }));
    const mayRun = ({ identity }: ReadyQueue): boolean =>
      identity === undefined || identity === backlog.identity;
    return {
      ...backlog,
      ready: queues.filter(mayRun),
      boundToOthers: queues.filter((queue) => !mayRun(queue)),
    };
  }
}
