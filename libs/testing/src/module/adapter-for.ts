/** Lets tests that were written for plain Nest on Fastify continue to pass a `FastifyAdapter`. */
import type { FastifyAdapter } from '@nestjs/platform-fastify';
import type { TestingModule } from '@nestjs/testing';
import { MicroclusterAdapter, type MicroclusterAdapterOptions } from '@microcluster/nest';
import { DAEMON_ARGS_ADJUSTMENT, fastifyOptionsOf } from '@microcluster/nest/testing-seam';
import { forwardAdapter } from '../compat/forward-adapter.js';

/** Options that belong to the original instance's server, logger or router, and cannot be copied as they are. */
const INSTANCE_OPTIONS = [
  'frameworkErrors',
  'http2',
  'https',
  'logger',
  'loggerInstance',
  'routerOptions',
  'serverFactory',
];

/** Router options, which Fastify also stores at the top level. */
const ROUTER_OPTIONS = [
  'allowUnsafeRegex',
  'caseSensitive',
  'constraints',
  'ignoreDuplicateSlashes',
  'ignoreTrailingSlash',
  'maxParamLength',
  'querystringParser',
  'useSemicolonDelimiter',
];

/**
 * Returns the adapter for a testing module. A plain `FastifyAdapter` is turned into a `MicroclusterAdapter` with the
 * same options. If the module has no daemon, the adapter is used unchanged, as with Nest's `Test`.
 */
export function adapterFor(module: TestingModule, given?: FastifyAdapter): FastifyAdapter {
  if (given instanceof MicroclusterAdapter) return given;
  if (given === undefined) return new MicroclusterAdapter();
  if (!hasDaemon(module)) return given;
  forwardAdapter(given, new MicroclusterAdapter(optionsOf(given)));
  return given;
}

/** Whether the module imports `MicroclusterModule`. */
export function hasDaemon(module: TestingModule): boolean {
  try {
    module.get(DAEMON_ARGS_ADJUSTMENT, { strict: false });
    return true;
  } catch {
    return false;
  }
}

/** The options of `adapter` that also apply to a `MicroclusterAdapter`. */
function optionsOf(adapter: FastifyAdapter): MicroclusterAdapterOptions {
  const options = fastifyOptionsOf(adapter.getInstance());
  const routerOptions: unknown = Reflect.get(options, 'routerOptions');
  const elsewhere = new Set([...INSTANCE_OPTIONS, ...ROUTER_OPTIONS]);
  return {
    ...select(options, (name) => !elsewhere.has(name)),
    ...(isObject(routerOptions) && {
      routerOptions: select(routerOptions, (name) => ROUTER_OPTIONS.includes(name)),
    }),
  };
}

function select(from: object, isWanted: (name: string) => boolean): object {
  const entries = Object.entries(from);
  return Object.fromEntries(
    entries.filter(([name, value]) => isWanted(name) && value !== undefined),
  );
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
