/** The part of a query runner that takes a connection from the engine and gives it back. */
import { QueryRunnerAlreadyReleasedError } from 'typeorm';
import type { SqlCallOptions, SqlConnection } from '../engine/engine.js';
import { ImpatientConnection } from './idle-timeout-connection.js';
import { currentOptions } from './query-options.js';
import { SchemaQueryRunner } from './compat/schema-query-runner.js';

/** Rebuilding a large table takes longer than a query may; used when the caller sets no deadline, in milliseconds. */
const MIGRATION_DEADLINE_MS = 600_000;

export abstract class LeasingQueryRunner extends SchemaQueryRunner {
  /** The connection of this runner's transaction, or of a user who asked for one. */
  protected own: SqlConnection | undefined;
  /** Whether that connection outlives the transaction: the application asked for it, or changed its settings. */
  protected keepsOwn = false;
  protected migrating = false;
  private acquiring: Promise<SqlConnection> | undefined;

  /** Takes a connection for this runner alone, until it is released. */
  override async connect(): Promise<SqlConnection> {
    this.refuseReleased();
    this.keepsOwn = true;
    return this.ownConnection(false);
  }

  /** Gives the connection back; an open transaction is rolled back. Idempotent. */
  override async release(): Promise<void> {
    if (this.isReleased) return;
    this.isReleased = true;
    this.isTransactionActive = false;
    await super.release();
    const own = this.own ?? (await this.acquiring?.catch(() => undefined));
    this.own = undefined;
    await own?.release();
  }

  /** After a transaction: releases the connection and the write lock to the next caller. */
  protected async letGo(): Promise<void> {
    if (this.keepsOwn) return;
    const { own } = this;
    this.own = undefined;
    await own?.release();
  }

  /** This runner's own connection, acquired once. */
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
