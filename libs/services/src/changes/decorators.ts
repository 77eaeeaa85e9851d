/** The decorators for methods that react to changed rows. */
import type { EntityManager, EntityTarget, ObjectLiteral } from 'typeorm';
import { z } from 'zod';
import { MethodKind, type ContextDecorator } from '../common/decorated-methods.js';
import { integer, nameSchema, parse } from '../common/validation.js';
import type { RowKey } from './row-keys.js';

/** What an `@OnChange()` method receives. */
export interface ChangeContext {
  /** Aborts at the end of a shutdown's grace period. */
  readonly signal: AbortSignal;
}

/** What a `@Reconcile()` method receives. */
export interface ReconcileRequest<Entity = ObjectLiteral> {
  /** Identifies the row, which may have been deleted. */
  readonly key: RowKey<Entity>;
  /** Aborts if another member may have taken over, after a restore, or at the end of a shutdown's grace period. */
  readonly signal: AbortSignal;
  /**
   * Call this in a transaction. If it resolves, no other run for this row can start before that transaction ends.
   *
   * @throws the reason of `signal`; ServiceError `LEASE_LOST`, or `MISUSE` outside a transaction
   */
  assertHeld(manager?: EntityManager): Promise<void>;
}

export interface ReconcileOptions {
  /** How often the method also runs for every unchanged row, in milliseconds, at least 100. Default: never. */
  readonly resyncMs?: number;
  /** How many rows each member reconciles at once. Default 1. */
  readonly concurrency?: number;
  /** Identifies the reconciler in the cluster, so that you can rename the class or the method. Default `Class.method`. */
  readonly name?: string;
}

export type Entity = EntityTarget<ObjectLiteral>;

export const entitySchema = z.custom<Entity>(
  (value) =>
    ['function', 'string'].includes(typeof value) || typeof Object(value).options === 'object',
  'must be an entity. If it is undefined, look for a circular import',
);

const reconcileSchema = z.strictObject({
  resyncMs: integer(100, Number.MAX_SAFE_INTEGER).optional(),
  concurrency: integer(1, 10_000).default(1),
  name: nameSchema(100).optional(),
});

interface Declaration {
  readonly entities: readonly Entity[];
}
export type ReconcileSettings = z.output<typeof reconcileSchema> & {
  readonly entities: readonly [Entity];
};

const MODULE = 'ClusterChangesModule';
export const RECONCILERS = new MethodKind<ReconcileSettings, ReconcileRequest>('Reconcile', MODULE);
export const CHANGE_HANDLERS = new MethodKind<Declaration, ChangeContext>('OnChange', MODULE);

/** The delays before a method that has thrown runs again. */
export const BACKOFF = { backoffMs: 250, maxBackoffMs: 60_000 };

/**
 * Calls the method for each changed row, on one member at a time, until it succeeds. The table needs `watchTable()`.
 *
 * @example
 * \@Reconcile(Device, { resyncMs: 600_000 })
 * async flash({ key, signal }: ReconcileRequest<Device>) {
 *   const device = await this.devices.findOneBy(key);
 * }
 */
export function Reconcile<T extends ObjectLiteral>(
  entity: EntityTarget<T>,
  options: ReconcileOptions = {},
): ContextDecorator<ReconcileRequest<T>> {
  return RECONCILERS.declare({
    entities: [parse(entitySchema, entity, 'argument of @Reconcile()')],
    ...parse(reconcileSchema, options, 'options of @Reconcile()'),
  });
}

/**
 * Calls the method on every member, at startup and after changes, until it succeeds. The tables need `watchTable()`.
 *
 * @example
 * \@OnChange([Device, Route])
 * async render() {
 *   await writeFile('hosts', format(await this.devices.find()));
 * }
 */
export function OnChange(
  entities: EntityTarget<ObjectLiteral> | readonly EntityTarget<ObjectLiteral>[],
): ContextDecorator<ChangeContext> {
  const schema = z.array(entitySchema).min(1, 'must list at least one entity');
  return CHANGE_HANDLERS.declare({
    entities: parse(schema, [entities].flat(), 'argument of @OnChange()'),
  });
}
