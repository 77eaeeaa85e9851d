/** The part of the query runner that acquires a connection from the engine and releases it. */
import { QueryRunnerAlreadyReleasedError } from 'typeorm';
import type { SqlCallOptions, SqlConnection } from '../engine/engine.js';
import { ImpatientConnection } from './idle-timeout-connection.js';
import { currentOptions } from './query-options.js';
import { SchemaQueryRunner } from './compat/schema-query-runner.js';

/** The default deadline in a migration. Rebuilding a large table takes longer than an ordinary query is allowed to. */
const MIGRATION_DEADLINE_MS = 600_000;

export abstract class LeasingQueryRunner extends SchemaQueryRunner {
  /** The dedicated connection, which this runner holds during a transaction or after `connect()`. */
  protected own: SqlConnection | undefined;
  /**
   * Whether that connection outlives the transaction, because the application called `connect()` or changed its
   * settings.
   */
  protected keepsOwn = false;
  protected migrating = false;
  private acquiring: Promise<SqlConnection> | undefined;

  /** Acquires a dedicated connection, which this runner holds until it is released. */
  override async connect(): Promise<SqlConnection> {
    this.refuseReleased();
    this.keepsOwn = true;
    return this.ownConnection(false);
  }

  /** Releases the connection, and rolls back any open transaction. Idempotent. */
  override async release(): Promise<void> {
    if (this.isReleased) return;
    this.isReleased = true;
    this.isTransactionActive = false;
    await super.release();
    const own = this.own ?? (await this.acquiring?.catch(() => undefined));
    this.own = undefined;
    await own?.release();
  }

  /** Releases the connection and the write lock after a transaction, unless the connection is pinned. */
  protected async letGo(): Promise<void> {
    if (this.keepsOwn) return;
    const { own } = this;
    this.own = undefined;
    await own?.release();
  }

  /** Returns the dedicated connection, and acquires it on first use. */
  protected async ownConnection(write: boolean): Promise<SqlConnection> {
    if (this.own) return this.own;
    this.acquiring ??= this.acquire(write);
    try {
      this.own = await this.acquiring;
      return this.own;
    } finally {
      this.acquiring = undefined;
    }
  }

  protected limits(): SqlCallOptions {
    const limits = currentOptions();
    return this.migrating && limits.deadlineMs === undefined
      ? { ...limits, deadlineMs: MIGRATION_DEADLINE_MS }
      : limits;
  }

  protected refuseReleased(): void {
    if (this.isReleased) throw new QueryRunnerAlreadyReleasedError();
  }

  private async acquire(write: boolean): Promise<SqlConnection> {
    const connection = await this.driver.engine.acquire({ ...this.limits(), write });
    return this.mode === 'slave' ? connection : new ImpatientConnection(connection);
  }
}
