/** Reads Nest's injection container: its `Module` and `InstanceWrapper` objects. */
import type { INestApplication, InjectionToken, Type } from '@nestjs/common';
import { ModulesContainer, type DiscoveryService } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource, type EntityTarget, type ObjectLiteral, type Repository } from 'typeorm';
import { requireApi, requireMethods } from '../require-api.js';

/** Nest's `Module` class, which it does not export. */
export type NestModule = NonNullable<ReturnType<ModulesContainer['get']>>;

/** Nest's record of a provider, controller or module, which it does not export. */
export type InstanceWrapper = NonNullable<ReturnType<NestModule['providers']['get']>>;

/** The properties of a `Module` that hold its `InstanceWrapper`s. */
const COLLECTIONS = ['providers', 'controllers', 'injectables', 'middlewares'] as const;

const WRAPPER_METHODS = [
  'isDependencyTreeStatic',
  'getStaticTransientInstances',
  'getCtorMetadata',
  'getPropertiesMetadata',
];

/** Checks the shape of one module and of one of its wrappers. All others are instances of the same classes. */
export function checkContainer(modules: ModulesContainer): void {
  const [module] = modules.values();
  requireApi(typeof module?.metatype === 'function', '@nestjs/core', 'Module.metatype');
  requireApi(typeof module.distance === 'number', '@nestjs/core', 'Module.distance');
  for (const name of COLLECTIONS) {
    requireApi(module[name] instanceof Map, '@nestjs/core', `Module.${name}`);
  }
  // Every module is a provider of itself.
  const wrapper = module.providers.get(module.metatype);
  requireApi(wrapper !== undefined, '@nestjs/core', 'Module.providers');
  requireMethods(wrapper, WRAPPER_METHODS, '@nestjs/core', 'InstanceWrapper');
  for (const name of ['name', 'metatype', 'instance', 'isAlias', 'isTransient']) {
    requireApi(name in wrapper, '@nestjs/core', `InstanceWrapper.${name}`);
  }
  requireApi(typeOrmCoreModule() !== undefined, '@nestjs/typeorm', 'TypeOrmCoreModule');
}

/** The wrappers of a module's providers, controllers, enhancers and middleware. */
export function wrappersOf(module: NestModule): InstanceWrapper[] {
  return COLLECTIONS.flatMap((name) => [...module[name].values()]);
}

/** The instances whose hooks Nest calls. It skips aliases and request-scoped providers. */
export function instancesOf(wrapper: InstanceWrapper): object[] {
  if (wrapper.isAlias || !wrapper.isDependencyTreeStatic()) return [];
  const instances: unknown[] = wrapper.isTransient
    ? wrapper.getStaticTransientInstances().map((host) => host?.instance)
    : [wrapper.instance];
  return instances.filter(canHaveMethods);
}

function canHaveMethods(value: unknown): value is object {
  return (typeof value === 'object' && value !== null) || typeof value === 'function';
}

/** The instances of all providers, each once. Request-scoped providers have no instance outside a request. */
export function providerInstances(discovery: DiscoveryService): Set<object> {
  const instances = new Set<object>();
  for (const wrapper of discovery.getProviders()) {
    const instance: unknown = wrapper.instance;
    if (typeof instance === 'object' && instance !== null && wrapper.isDependencyTreeStatic()) {
      instances.add(instance);
    }
  }
  return instances;
}

/** Whether any module provides `token`. Unlike `ModuleRef.get()`, this works before providers are instantiated. */
export function isProvided(modules: ModulesContainer, token: InjectionToken): boolean {
  return [...modules.values()].some(({ providers }) => providers.has(token));
}

/** The values of all `useValue` providers of `token`. This works before the other providers are instantiated. */
export function providedValues<T>(modules: ModulesContainer, token: InjectionToken): T[] {
  return [...modules.values()].flatMap(({ providers }) => {
    const wrapper = providers.get(token);
    return wrapper === undefined ? [] : [wrapper.instance as T];
  });
}

/** Whether a `TypeOrmModule.forRoot()` or `forRootAsync()` of the application provides `token`. */
export function isProvidedByTypeOrmRoot(modules: ModulesContainer, token: InjectionToken): boolean {
  return typeOrmRoots(modules).some(({ providers }) => providers.has(token));
}

/** The entities whose repositories `TypeOrmModule.forFeature()` takes from the cluster's data source. */
export function defaultRepositoryEntities(
  modules: ModulesContainer,
  dataSource: DataSource,
): Set<EntityTarget<ObjectLiteral>> {
  if (isProvidedByTypeOrmRoot(modules, DataSource)) return new Set();
  // Call the factories, because a token holds only the entity's name. A class as the token is a custom repository.
  const factories = [...modules.values()]
    .filter(({ metatype }) => metatype === TypeOrmModule)
    .flatMap(({ providers }) => [...providers])
    .filter(([token, { inject }]) => typeof token === 'string' && inject?.[0] === DataSource)
    .map(([, { metatype }]) => metatype as (source: DataSource) => Repository<ObjectLiteral>);
  return new Set(factories.map((create) => create(dataSource).target));
}

/** The modules in which `TypeOrmModule.forRoot()` and `forRootAsync()` open their data sources. */
export function typeOrmRoots(modules: ModulesContainer): NestModule[] {
  // The class survives minification. The name finds the module of a second copy of the package.
  typeOrmCore ??= typeOrmCoreModule();
  return [...modules.values()].filter(
    ({ metatype }) => metatype === typeOrmCore || metatype.name === 'TypeOrmCoreModule',
  );
}

let typeOrmCore: Type | undefined;
let probes = 0;

/**
 * `@nestjs/typeorm` does not export the module that opens its data sources, but `forRootAsync()` imports it. That method
 * warns if it sees a name twice, so each call has a name of its own.
 */
function typeOrmCoreModule(): Type | undefined {
  const name = `@microcluster/nest probe ${(probes += 1)}`;
  const [core] = TypeOrmModule.forRootAsync({ name, useFactory: () => ({}) }).imports ?? [];
  return core !== undefined && 'module' in core ? core.module : undefined;
}

/** Checks what {@link withControllers} needs. Only the OpenAPI entry point calls it, so no other application fails. */
export function checkApplicationContainer(app: INestApplication): object {
  const container: unknown = Reflect.get(app, 'container');
  const isObject = typeof container === 'object' && container !== null;
  requireApi(isObject, '@nestjs/core', 'NestApplication.container');
  requireMethods(container, ['getModules'], '@nestjs/core', 'NestContainer');
  return container;
}

/** Returns a view of `app` in which `@nestjs/swagger` finds only the controllers that `isIncluded` accepts. */
export function withControllers(
  app: INestApplication,
  isIncluded: (controller: object) => boolean,
): INestApplication {
  const container = checkApplicationContainer(app);
  const modules = app.get(ModulesContainer, { strict: false });
  const filtered = new Map(
    [...modules].map(([key, module]) => {
      const controllers = [...module.controllers].filter(
        ([, { metatype }]) => typeof metatype === 'function' && isIncluded(metatype),
      );
      return [key, Object.create(module, { controllers: { value: new Map(controllers) } })];
    }),
  );
  const getModules = () => Object.assign(filtered, { applicationId: modules.applicationId });
  const view: INestApplication = Object.create(app, {
    container: { value: Object.create(container, { getModules: { value: getModules } }) },
  });
  return view;
}
