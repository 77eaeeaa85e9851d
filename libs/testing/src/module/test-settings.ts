/** Adapts an application's settings for a test, so that the test uses no real address and leaves no files behind. */
import type { LoggerService } from '@nestjs/common';
import type { DaemonArgs, DynamicDaemonArgs, EngineName, ServerArgs } from '@microcluster/nest';
import type { DaemonArgsAdjustment, Routes } from '@microcluster/nest/testing-seam';
import type { AddressSource } from '../address-book.js';

/** The settings that a test can override. All others come from the application or from the test defaults. */
export type TestDaemonArgs = Partial<Omit<DynamicDaemonArgs, 'stateDir'>>;

/** The values that replace the application's settings. */
export interface TestSettings {
  readonly stateDir: string;
  readonly engine: EngineName;
  readonly logger: LoggerService;
  /** The source of free addresses for its listeners. */
  readonly addresses: AddressSource;
  /** Overrides all other settings, except for the state directory. */
  readonly daemon: TestDaemonArgs;
  /** The addresses at which it connects to other members. Default: their real addresses. */
  readonly routes?: Routes;
}

/**
 * Returns the adjustment that prepares an application for a test. It replaces the state directory, engine and logger,
 * and moves every listen address to a free loopback address. It also removes the member's address, the socket group,
 * which may not exist on this machine, and the founders, because the test forms the cluster.
 */
export function adjustmentFor(settings: TestSettings): DaemonArgsAdjustment {
  const { stateDir, engine, logger, addresses, daemon, routes } = settings;
  return async (args) => {
    const { socketGroup: _theirs, address: _address, listenAddress: _listen, ...portable } = args;
    const { preInitListenAddress, metrics, ...kept } = portable;
    const { servers, ...chosen } = daemon;
    return {
      ...kept,
      engine,
      logger,
      // An empty list also overrides the environment.
      formation: { founders: {}, joinOnly: false },
      ...(preInitListenAddress !== undefined && {
        preInitListenAddress: await addresses.addressOf('pre-init'),
      }),
      ...(metrics !== undefined && {
        metrics: {
          ...metrics,
          ...(metrics.address !== undefined && {
            address: await addresses.addressOf('metrics'),
          }),
        },
      }),
      // A library may supply the address, so it is not in `args`.
      ...(chosen.management?.address === undefined && {
        moveManagementTo: await addresses.addressOf('management'),
      }),
      ...chosen,
      backups: {
        ...(chosen.backups ?? kept.backups),
        automatic: chosen.backups?.automatic ?? false,
      },
      ...(routes !== undefined && { routes }),
      stateDir,
      allowTmpfs: true,
      servers: await moved(args.servers ?? {}, servers ?? {}, addresses),
    };
  };
}

async function moved(
  declared: NonNullable<DaemonArgs['servers']>,
  chosen: NonNullable<DynamicDaemonArgs['servers']>,
  addresses: AddressSource,
): Promise<Record<string, ServerArgs>> {
  const unknown = Object.keys(chosen).find((name) => declared[name] === undefined);
  if (unknown !== undefined) {
    throw new TypeError(
      `The test has settings for the server "${unknown}", which the application does not declare`,
    );
  }
  const entries = Object.entries(declared).map(
    async ([name, server]): Promise<[string, ServerArgs]> => [
      name,
      {
        ...server,
        ...(server.serverConfig !== undefined && {
          serverConfig: { address: await addresses.addressOf(`server ${name}`) },
        }),
        ...chosen[name],
      },
    ],
  );
  return Object.fromEntries(await Promise.all(entries));
}
