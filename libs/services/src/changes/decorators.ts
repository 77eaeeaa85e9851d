/** The decorators for methods that react to changed rows. */
import type { EntityManager, EntityTarget, ObjectLiteral } from 'typeorm';
import { z } from 'zod';
import { MethodKind, type ContextDecorator } from '../common/decorated-methods.js';
import { integer, MAX_TIMER_MS, nameSchema, parse } from '../common/validation.js';
import type { RowKey } from './row-keys.js';

/** What an `@OnChange()` or `@ExternalKeys()` method receives. */
export interface ChangeContext {
  /** Aborts after `timeoutMs`, or at the end of a shutdown's grace period. */
  readonly signal: AbortSignal;
}

/** What a `@Reconcile()` method receives. */
export interface ReconcileRequest<Entity = ObjectLiteral> {
  /** Identifies the row, which may have been deleted. */
  readonly key: RowKey<Entity>;
  /** Aborts after `timeoutMs`, if another member may have taken over, after a restore, or at the end of a shutdown's grace period. */
  readonly signal: AbortSignal;
  /**
   * Call this in a transaction. If it resolves, no other run for this row can start before that transaction ends.
   *
   * @throws the reason of `signal`; ServiceError `LEASE_LOST`, or `MISUSE` outside a transaction
   */
  assertHeld(manager?: EntityManager): Promise<void>;
}

export interface RunOptions {
  /** A run that takes longer fails, and its signal aborts. It is retried when it has returned. Default: no limit. */
  readonly timeoutMs?: number;
}

export interface OnChangeOptions extends RunOptions {
  /** The shortest time between the end of a run and the start of the next, in milliseconds. Default 0. */
  readonly minIntervalMs?: number;
  /** Whether the member is ready only after a run has succeeded, and while the method does not keep failing. Default false. */
  readonly readiness?: boolean;
}

export interface ReconcileOptions extends RunOptions {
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

const entitiesSchema = z.array(entitySchema).min(1, 'must list at least one entity');

/** Accepts one entity or several. @param what names the argument in the error message */
export function parseEntities(entities: Entity | readonly Entity[], what: string): Entity[] {
  return parse(entitiesSchema, [entities].flat(), what);
}

const runSchema = z.strictObject({ timeoutMs: integer(1, MAX_TIMER_MS).optional() });

const onChangeSchema = runSchema.extend({
  minIntervalMs: integer(0, MAX_TIMER_MS).default(0),
  readiness: z.boolean('must be true or false').default(false),
});

const reconcileSchema = runSchema.extend({
  resyncMs: integer(100, Number.MAX_SAFE_INTEGER).optional(),
  concurrency: integer(1, 10_000).default(1),
  name: nameSchema(100).optional(),
});

type ForOneEntity<Schema> = z.output<Schema> & { readonly entities: readonly [Entity] };
export type ReconcileSettings = ForOneEntity<typeof reconcileSchema>;
export type ExternalKeysSettings = ForOneEntity<typeof runSchema>;
export type OnChangeSettings = z.output<typeof onChangeSchema> & {
  readonly entities: readonly Entity[];
};

const MODULE = 'ClusterChangesModule';
export const RECONCILERS = new MethodKind<ReconcileSettings, ReconcileRequest>('Reconcile', MODULE);
export const CHANGE_HANDLERS = new MethodKind<OnChangeSettings, ChangeContext>('OnChange', MODULE);
export const EXTERNAL_KEYS = new MethodKind<ExternalKeysSettings, ChangeContext>(
  'ExternalKeys',
  MODULE,
);

/** The delays before a method that has thrown runs again. */
export const BACKOFF = { backoffMs: 250, maxBackoffMs: 60_000 };
/** The doctor reports a run that takes longer, unless its method has `timeoutMs`. */
export const LONG_RUN_MS = 60_000;

/**
 * Calls the method for each changed row, on one member at a time, until it succeeds. The table needs `watchTable()`.
 *
 * @example
 * \@Reconcile(Device, { resyncMs: 600_000 })
 * async flash({ key, signal }: ReconcileRequest<Device>) {
 *   const device = await this.devices.findOneBy(key);
 *   if (device) await installFirmware(device, signal);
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
 * Marks a method that lists the keys of the resources that exist outside the database. Whenever the entity's reconcilers
 * run for all rows, as after a restore, they also run for each listed key that has no row, and can delete its resource.
 * A new cluster that finds such keys first waits for a restore, an import or an operator's confirmation.
 *
 * @example
 * \@ExternalKeys(Zone)
 * async delegated({ signal }: ChangeContext) {
 *   return (await this.registrar.list(signal)).map((name) => ({ name }));
 * }
 */
export function ExternalKeys<T extends ObjectLiteral>(
  entity: EntityTarget<T>,
  options: RunOptions = {},
): ContextDecorator<ChangeContext> {
  return EXTERNAL_KEYS.declare({
    entities: [parse(entitySchema, entity, 'argument of @ExternalKeys()')],
    ...parse(runSchema, options, 'options of @ExternalKeys()'),
  });
}

/**
 * Calls the method on every member, at startup and after changes, until it succeeds. The tables need `watchTable()`.
 *
 * @example
 * \@OnChange(Device, { minIntervalMs: 2_000 })
 * async render() {
 *   await writeFile('devices.json', JSON.stringify(await this.devices.find()));
 * }
 */
export function OnChange(
  entities: EntityTarget<ObjectLiteral> | readonly EntityTarget<ObjectLiteral>[],
  options: OnChangeOptions = {},
): ContextDecorator<ChangeContext> {
  return CHANGE_HANDLERS.declare({
    entities: parseEntities(entities, 'argument of @OnChange()'),
    ...parse(onChangeSchema, options, 'options of @OnChange()'),
  });
}
