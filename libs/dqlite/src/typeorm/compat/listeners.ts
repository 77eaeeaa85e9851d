/** Finds out whether TypeORM would call the application's subscribers or entity listeners. */
import type { DataSource, ObjectLiteral, QueryBuilder } from 'typeorm';
import { Broadcaster } from 'typeorm/subscriber/Broadcaster.js';

/** The methods of a subscriber for one event, and the fields of the metadata that list the entity's listeners. */
interface Hooks {
  readonly methods: readonly string[];
  readonly lists: readonly string[];
}

function hooksOf(...events: readonly string[]): Hooks {
  const methods = events.flatMap((event) => [`before${event}`, `after${event}`]);
  return { methods, lists: methods.map((method) => `${method}Listeners`) };
}

/** By the builder's `queryType`. */
const ENTITY_HOOKS: Partial<Record<string, Hooks>> = {
  select: hooksOf('Load'),
  insert: hooksOf('Insert'),
  update: hooksOf('Update'),
  delete: hooksOf('Remove'),
  'soft-delete': hooksOf('SoftRemove'),
  restore: hooksOf('Recover'),
};

/** Subscribers get these events whatever entity they listen to. */
const GENERAL_HOOKS = hooksOf(
  'Query',
  'TransactionStart',
  'TransactionCommit',
  'TransactionRollback',
);

/** Whether a subscriber is called for every statement or transaction. */
export function hasGeneralSubscriber({ subscribers }: DataSource): boolean {
  return subscribers.some((it) => handles(it, GENERAL_HOOKS));
}

/** Whether executing the builder may call a subscriber or a listener for one of its entities. */
export function callsListeners({
  dataSource,
  expressionMap,
}: QueryBuilder<ObjectLiteral>): boolean {
  const { aliases, callListeners, queryType } = expressionMap;
  const hooks = ENTITY_HOOKS[queryType];
  if (!callListeners || hooks === undefined) return false;
  const subscribers = dataSource.subscribers.filter((it) => handles(it, hooks));
  return aliases.some((alias) => {
    if (!alias.hasMetadata) return false;
    const { metadata } = alias;
    return (
      hooks.lists.some((list) => Reflect.get(metadata, list)?.length > 0) ||
      subscribers.some((it) => Broadcaster.prototype['isAllowedSubscriber'](it, metadata.target))
    );
  });
}

function handles(subscriber: object, { methods }: Hooks): boolean {
  return methods.some((method) => Reflect.get(subscriber, method) !== undefined);
}
