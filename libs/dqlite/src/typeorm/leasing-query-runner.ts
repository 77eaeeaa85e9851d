/** The part of the query runner that acquires a connection from the engine and releases it. */
import { QueryRunnerAlreadyReleasedError } from 'typeorm';
import type { SqlCallOptions, SqlConnection } from '../engine/engine.js';
import { withIdleTimeout } from './transactions/idle-timeout-connection.js';
import { consistencyOf, currentOptions } from './query-options.js';
import { tracedEngine } from './traced-engine.js';
import { RebuildingQueryRunner } from './compat/rebuilding-query-runner.js';

/** The default deadline in a migration. Rebuilding a large table takes longer than an ordinary query is allowed to. */
const MIGRATION_DEADLINE_MS = 600_000;

export abstract class LeasingQueryRunner extends RebuildingQueryRunner {
  /** The dedicated connection, which this runner holds during a transaction or after `connect()`. */
  protected dedicated: SqlConnection | undefined;
  /**
   * Whether that connection outlives the transaction, because the application called `connect()` or changed its
   * settings.
   */
  protected isPinned = false;
  protected migrating = false;
  private acquiring: Promise<SqlConnection> | undefined;

  /** Acquires a dedicated connection, which this runner holds until it is released. */
  override async connect(): Promise<SqlConnection> {
    this.assertNotReleased();
    this.isPinned = true;
    return this.dedicatedConnection(false);
  }

  /** Releases the connection, and rolls back any open transaction. Idempotent. */
  override async release(): Promise<void> {
    if (this.isReleased) return;
    this.isReleased = true;
    this.isTransactionActive = false;
    await super.release();
    const dedicated = this.dedicated ?? (await this.acquiring?.catch(() => undefined));
    this.dedicated = undefined;
    await dedicated?.release();
  }

  /** Releases the connection and the write lock after a transaction, unless the connection is pinned. */
  protected async releaseUnlessPinned(): Promise<void> {
    if (this.isPinned) return;
    const { dedicated } = this;
    this.dedicated = undefined;
    await dedicated?.release();
  }

  /** Returns the dedicated connection, and acquires it on first use. */
  protected async dedicatedConnection(write: boolean): Promise<SqlConnection> {
    if (this.dedicated) return this.dedicated;
    this.acquiring ??= this.acquire(write);
    try {
      this.dedicated = await this.acquiring;
      return this.dedicated;
    } finally {
      this.acquiring = undefined;
    }
  }

  /** @param scoped the caller's options, which override the defaults of the data source */
  protected callOptions(scoped: SqlCallOptions = currentOptions()): SqlCallOptions {
    const callOptions = { ...consistencyOf(this.dataSource.options), ...scoped };
    if (!this.allowsLocalReads) {
      if (callOptions.consistency === 'local') delete callOptions.consistency;
      // Let later local reads see this one, because a save() without changes is acknowledged after its read alone.
      callOptions.advancesLocalReads = true;
    }
    return this.migrating && callOptions.deadlineMs === undefined
      ? { ...callOptions, deadlineMs: MIGRATION_DEADLINE_MS }
      : callOptions;
  }

  protected assertNotReleased(): void {
    if (this.isReleased) throw new QueryRunnerAlreadyReleasedError();
  }

  private async acquire(write: boolean): Promise<SqlConnection> {
    const connection = await tracedEngine(this.driver.engine).acquire({
      ...this.callOptions(),
      write,
    });
    return this.mode === 'slave' ? connection : withIdleTimeout(connection);
  }
}
