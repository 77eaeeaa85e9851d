/** Waits until reconcilers have nothing left to do, except for the retries of failed rows. */
import { Injectable } from '@nestjs/common';
import type { ObjectLiteral } from 'typeorm';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { pause } from '../common/signals.js';
import { BACKGROUND_PRIORITY, HOLDER } from '../queue/job-schema.js';
import { ChangeLog, PAGE_SIZE } from './change-log.js';
import { MemberReleases } from './member-releases.js';
import { ReconcilerJobs, UNFINISHED_JOBS } from './reconciler-jobs.js';
import { Reconcilers, type RegisteredMethod } from './reconcilers.js';

export interface ReconcilerResults {
  /** Up to 1,000 rows whose last run has failed, and which are retried. For an `@ExternalKeys()` method, `key` is undefined. */
  readonly failed: {
    readonly handler: string;
    readonly key: ObjectLiteral | undefined;
    readonly error: string;
  }[];
  /** Whether other runs were still due at the timeout. */
  readonly timedOut: boolean;
}

const POLL_MS = 25;

/** The job's last attempt has thrown, and its row has not changed since. */
const HAS_FAILED = `(error IS NOT NULL AND suspect IS NULL AND (state = 'delayed' OR priority = ${BACKGROUND_PRIORITY}))`;
/** A listing's successor waits for the job that has its key, and so for that job's retries. */
const PENDING = `SELECT 1 FROM ${UNFINISHED_JOBS} AND NOT ${HAS_FAILED} AND NOT (state = 'successor'
  AND priority = ${BACKGROUND_PRIORITY} AND EXISTS (SELECT 1 FROM ${HOLDER} AND ${HAS_FAILED})) LIMIT 1`;
const FAILED = `SELECT name, json_extract(data, '$.key') AS key, error FROM ${UNFINISHED_JOBS}
  AND ${HAS_FAILED} ORDER BY name, key LIMIT ${PAGE_SIZE}`;

@Injectable()
export class ReconcilerWaiter {
  constructor(
    private readonly reconcilers: Reconcilers,
    private readonly jobs: ReconcilerJobs,
    private readonly releases: MemberReleases,
    private readonly log: ChangeLog,
    private readonly database: ServiceDatabase,
  ) {}

  /** @throws ServiceError `MISUSE` if a table has no reconciler; the database's error */
  async wait(sources: readonly string[], deadline: AbortSignal): Promise<ReconcilerResults> {
    const methods = this.reconcilers.all.filter(({ source }) => sources.includes(source));
    const lacking = sources.find((source) => !methods.some((it) => it.source === source));
    if (lacking !== undefined) {
      throw new ServiceError(
        'MISUSE',
        `This member has no @Reconcile() method for the table "${lacking}". To wait for @OnChange() methods, call waitForHandlers()`,
      );
    }
    const names = JSON.stringify(methods.map(({ name }) => name));
    let isIdle = false;
    while (!isIdle && !deadline.aborted) {
      isIdle = await this.database.idempotent(() => this.isIdle(methods, names, deadline));
      if (!isIdle) await pause(POLL_MS, deadline);
    }
    const rows = await this.database.idempotent(() =>
      this.database.query<{ name: string; key: string | null; error: string }>(FAILED, [names]),
    );
    const failed = methods.flatMap(({ name, label, table }) =>
      rows
        .filter((row) => row.name === name)
        .map(({ key, error }) => ({
          handler: label,
          key: key === null ? undefined : table?.toEntityKey<ObjectLiteral>(key),
          error,
        })),
    );
    return { failed, timedOut: !isIdle };
  }

  private async isIdle(
    methods: readonly RegisteredMethod[],
    names: string,
    deadline: AbortSignal,
  ): Promise<boolean> {
    await this.releases.update();
    const head = await this.log.head();
    for (const method of methods.filter(({ kind }) => kind === 'reconciler')) {
      const reconciler = await this.reconcilers.reconcilerOf(method);
      const result = await this.jobs.catchUp(reconciler, head, deadline);
      if (result === undefined || result.isListing) return false;
    }
    if ((await this.database.query(PENDING, [names])).length > 0) return false;
    // Read the log again, because a run that has just ended may have changed a row.
    const { sources } = await this.log.progressSince(head);
    return sources !== null && !methods.some(({ source }) => sources.includes(source));
  }
}
