/** Finds out whether TypeORM would call the application's subscribers or entity listeners. */
import type { DataSource, ObjectLiteral, QueryBuilder } from 'typeorm';
import { Broadcaster } from 'typeorm/subscriber/Broadcaster.js';

/** The event of each kind of builder, as in `beforeInsert` and `afterInsertListeners`. */
const ENTITY_EVENTS: Partial<Record<string, string>> = {
  select: 'Load',
  insert: 'Insert',
  update: 'Update',
  delete: 'Remove',
  'soft-delete': 'SoftRemove',
  restore: 'Recover',
};

/** Subscribers get these events whatever entity they listen to. */
const GENERAL_EVENTS = ['Query', 'TransactionStart', 'TransactionCommit', 'TransactionRollback'];

/** Whether a subscriber is called for every statement or transaction. */
export function hasGeneralSubscriber({ subscribers }: DataSource): boolean {
  return subscribers.some((it) => GENERAL_EVENTS.some((event) => handles(it, event)));
}

/** Whether executing the builder may call a subscriber or a listener for one of its entities. */
export function callsListeners({
  dataSource,
  expressionMap,
}: QueryBuilder<ObjectLiteral>): boolean {
  const { aliases, callListeners, queryType } = expressionMap;
  const event = ENTITY_EVENTS[queryType];
  if (!callListeners || event === undefined) return false;
  const subscribers = dataSource.subscribers.filter((it) => handles(it, event));
  return aliases.some((alias) => {
    if (!alias.hasMetadata) return false;
    const { metadata } = alias;
    return (
      hooksOf(event).some((hook) => Reflect.get(metadata, `${hook}Listeners`)?.length > 0) ||
      subscribers.some((it) => Broadcaster.prototype['isAllowedSubscriber'](it, metadata.target))
    );
  });
}

function handles(subscriber: object, event: string): boolean {
  return hooksOf(event).some((hook) => Reflect.get(subscriber, hook) !== undefined);
}

function hooksOf(event: string): string[] {
  return [`before${event}`, `after${event}`];
}
