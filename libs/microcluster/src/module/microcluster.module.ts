/** The module that an application imports to become a member of a cluster. */
import { Module, type DynamicModule, type Provider, type Type } from '@nestjs/common';
import { ConfigurationError } from '../errors/expected-failure.js';
import type { ServerArgs, ServerSettings, StaticDaemonArgs } from '../settings/daemon-settings.js';
import {
  parseDaemonArgs,
  type ParsedDaemonArgs,
  DAEMON_ARGS,
} from '../settings/parse-daemon-args.js';
import {
  DAEMON_ARGS_ADJUSTMENT,
  DEFAULT_ADJUSTMENT,
  type DaemonArgsAdjustment,
} from './adjust-daemon-args.js';
import type { DaemonArgs, DynamicDaemonArgs } from './daemon-args.js';
import { MicroclusterCoreModule } from './microcluster-core.module.js';
import { pinTickObjectShape } from '../compat/node/next-tick-workaround.js';

/** A class that produces settings, for `useClass` and `useExisting`. */
export interface DaemonArgsFactory {
  createDaemonArgs(): DynamicDaemonArgs | Promise<DynamicDaemonArgs>;
}

/** Settings whose dynamic part comes from a factory; servers, entities and extensions stay static. */
export interface DaemonArgsAsync extends StaticDaemonArgs {
  readonly imports?: NonNullable<DynamicModule['imports']>;
  /** Tokens of what the factory is called with. */
  readonly inject?: readonly (string | symbol | Type)[];
  readonly useFactory?: (...args: never[]) => DynamicDaemonArgs | Promise<DynamicDaemonArgs>;
  readonly useClass?: Type<DaemonArgsFactory>;
  readonly useExisting?: Type<DaemonArgsFactory>;
}

/**
 * Turns a Nest application into a member of a highly available cluster.
 *
 * @example
 * \@Module({ imports: [MicroclusterModule.forRoot({ stateDir: '/var/lib/itemsd', version: '1.0.0' })] })
 * export class AppModule {}
 */
@Module({})
export class MicroclusterModule {
  /**
   * @param args the settings of the daemon
   * @throws TypeError that names every setting which cannot be used
   */
  static forRoot(args: DaemonArgs): DynamicModule {
    // The directory and the environment are an operator's: the start reports them in a sentence, without a stack.
    parseDaemonArgs({ ...args, stateDir: args.stateDir === '' ? '' : '.' }, {});
    return MicroclusterModule.register(
      [],
      [
        DEFAULT_ADJUSTMENT,
        {
          provide: DAEMON_ARGS,
          inject: [DAEMON_ARGS_ADJUSTMENT],
          useFactory: async (adjust: DaemonArgsAdjustment) => parseDaemonArgs(await adjust(args)),
        },
      ],
    );
  }

  /** As {@link forRoot}, with the settings made by a factory when the application starts. */
  static forRootAsync(options: DaemonArgsAsync): DynamicModule {
    return MicroclusterModule.register(options.imports ?? [], providersOf(options));
  }

  private static register(
    imports: NonNullable<DynamicModule['imports']>,
    providers: readonly Provider[],
  ): DynamicModule {
    pinTickObjectShape();
    return {
      module: MicroclusterModule,
      imports: [MicroclusterCoreModule.with({ imports, providers })],
    };
  }
}

function providersOf(options: DaemonArgsAsync): Provider[] {
  const { entities, migrations, extensionsSchema, apiExtensions, servers } = options;
  const fixed: StaticDaemonArgs = {
    ...(entities === undefined ? {} : { entities }),
    ...(migrations === undefined ? {} : { migrations }),
    ...(extensionsSchema === undefined ? {} : { extensionsSchema }),
    ...(apiExtensions === undefined ? {} : { apiExtensions }),
    ...(servers === undefined ? {} : { servers }),
  };
  const combine = async (
    adjust: DaemonArgsAdjustment,
    dynamic: DynamicDaemonArgs,
  ): Promise<ParsedDaemonArgs> =>
    parseDaemonArgs(
      await adjust({
        ...dynamic,
        ...fixed,
        servers: mergeServers(fixed.servers ?? {}, dynamic.servers ?? {}),
      }),
    );
  const { useFactory, useClass, useExisting } = options;
  if (useFactory !== undefined) {
    return [
      DEFAULT_ADJUSTMENT,
      {
        provide: DAEMON_ARGS,
        inject: [DAEMON_ARGS_ADJUSTMENT, ...(options.inject ?? [])],
        useFactory: async (adjust: DaemonArgsAdjustment, ...args: never[]) =>
          combine(adjust, await useFactory(...args)),
      },
    ];
  }
  const factory = useExisting ?? useClass;
  if (factory === undefined) {
    throw new ConfigurationError(
      'MicroclusterModule.forRootAsync needs one of useFactory, useClass and useExisting',
    );
  }
  return [
    DEFAULT_ADJUSTMENT,
    ...(useClass === undefined ? [] : [useClass]),
    {
      provide: DAEMON_ARGS,
      inject: [DAEMON_ARGS_ADJUSTMENT, factory],
      useFactory: async (adjust: DaemonArgsAdjustment, instance: DaemonArgsFactory) =>
        combine(adjust, await instance.createDaemonArgs()),
    },
  ];
}

/**
 * The declared servers with the settings that the factory adds; a setting of the factory wins.
 *
 * @throws TypeError for settings of a server that is not declared statically
 */
function mergeServers(
  declared: Readonly<Record<string, ServerArgs>>,
  settings: Readonly<Record<string, ServerSettings>>,
): Record<string, ServerArgs> {
  const merged: Record<string, ServerArgs> = { ...declared };
  for (const [name, added] of Object.entries(settings)) {
    const server = declared[name];
    if (server === undefined) {
      throw new ConfigurationError(
        `The factory of MicroclusterModule.forRootAsync has settings for the server "${name}", which is not among its static servers; declare its name, flags and resources there`,
      );
    }
    merged[name] = { ...server, ...added };
  }
  return merged;
}
