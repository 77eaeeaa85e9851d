/** Decorators that turn a provider's method into a cluster hook. */
import { SetMetadata } from '@nestjs/common';
import { LIBRARY_HOOK_METADATA } from './hook-metadata.js';
import type { HookArguments, HookName } from './lifecycle-hooks.js';

/** The metadata key of a hook method. Its value is the hook's name, or a list if the method has several hooks. */
export const HOOK_METADATA = Symbol.for('@microcluster/nest:hook');

/** The options of `@OnRestore()`. */
export interface RestoreHookOptions {
  /**
   * Set it in a library, whose hook reloads only its own state. The hook then runs before the application's, and does
   * not prevent the restart of an application that has none. Default `false`.
   */
  readonly library?: boolean;
}

type HookMethod<Name extends HookName> = (...args: HookArguments[Name]) => void | Promise<void>;

/** A decorator that accepts only methods whose parameters match the hook's arguments. */
export type HookDecorator<Name extends HookName> = <Method extends HookMethod<Name>>(
  target: object,
  key: string | symbol,
  descriptor: TypedPropertyDescriptor<Method>,
) => void;

function hookDecorator<Name extends HookName, Args extends [RestoreHookOptions?] = []>(
  name: Name,
): (...args: Args) => HookDecorator<Name> {
  return (...[options]) =>
    (target, key, descriptor) => {
      if (options?.library) SetMetadata(LIBRARY_HOOK_METADATA, name)(target, key, descriptor);
      const others: unknown = Reflect.getMetadata(HOOK_METADATA, Object(descriptor.value));
      const value = others === undefined ? name : [others, name].flat();
      SetMetadata(HOOK_METADATA, value)(target, key, descriptor);
    };
}

/** Runs before this member is bootstrapped or joined. */
export const OnPreInit = hookDecorator('preInit');
/** Runs on the first member after the bootstrap has opened its database. */
export const OnPostBootstrap = hookDecorator('postBootstrap');
/** Runs on a joining member before the other members are notified. */
export const OnPreJoin = hookDecorator('preJoin');
/** Runs on a joining member as the last step of the join. */
export const OnPostJoin = hookDecorator('postJoin');
/** Runs on the existing members after a new member has joined. */
export const OnNewMember = hookDecorator('newMember');
/** Runs each time the process starts. */
export const OnStart = hookDecorator('start');
/**
 * Runs each time the database opens: after a bootstrap, a join or a restart.
 *
 * @example
 * \@OnDatabaseOpen()
 * async logDevices({ state }: HookContext) {
 *   console.log(`${state.name} sees ${await this.devices.count()} devices`);
 * }
 */
export const OnDatabaseOpen = hookDecorator('databaseOpen');
/** Runs before the database closes: at shutdown, and after this member was removed. */
export const OnDatabaseClose = hookDecorator('databaseClose');
/** Runs on the leader after each heartbeat round. */
export const OnHeartbeat = hookDecorator('heartbeat');
/** Runs on a member before it is removed, and when its bootstrap or join is rolled back. */
export const OnPreRemove = hookDecorator('preRemove');
/** Runs on the remaining members after a removal. */
export const OnPostRemove = hookDecorator('postRemove');
/** Runs on the other members after a member has changed its configuration. */
export const OnDaemonConfigUpdate = hookDecorator('daemonConfigUpdate');
/**
 * Runs on every member after a backup was restored. Reload everything that the application keeps from the database.
 *
 * @example
 * \@OnRestore()
 * async reloadKey() {
 *   this.key = await this.keys.findOneByOrFail({ name: 'signing' });
 * }
 */
export const OnRestore = hookDecorator<'restore', [options?: RestoreHookOptions]>('restore');
