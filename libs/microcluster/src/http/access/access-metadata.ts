/** The metadata that access decorators attach to controllers and methods, and the access rule that results from it. */
import 'reflect-metadata';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { AccessRule } from './access-rule.js';
import { identifyController } from './controller-identity.js';
import { CORE_LISTENER, PRE_INIT_LISTENER, UNIX_LISTENER } from './listener-names.js';

const PLACEMENT = Symbol.for('@microcluster/nest/placement');
const OWN_SERVERS = Symbol.for('@microcluster/nest/own-servers');
const FLAGS = Symbol.for('@microcluster/nest/access-flags');

/** The listeners that serve a controller. */
export interface Placement {
  /** Serve it on the Core API listener, instead of on an additional server. */
  readonly coreApi?: boolean;
  /** Also serve it before this member is initialized. */
  readonly preInit?: boolean;
  /** Also serve it on the control socket. Requires `coreApi`. */
  readonly serveUnix?: boolean;
  /** Names of additional servers. */
  readonly servers?: readonly string[];
}

/** Exceptions to the default access rule, for a method or for all methods of a class. */
export interface AccessFlags {
  readonly allowUntrusted?: boolean;
  readonly allowedBeforeInit?: boolean;
  readonly allowedDuringShutdown?: boolean;
  readonly allowedDuringOverload?: boolean;
  readonly proxyTarget?: boolean;
  readonly rawResponse?: boolean;
}

/** Merges `addition` into the placement of a class. */
export function addPlacement(target: object, addition: Placement): void {
  identifyController(target);
  Reflect.defineMetadata(PLACEMENT, mergePlacements(placementOn(target), addition), target);
  Reflect.defineMetadata(OWN_SERVERS, ownServersOn(target).concat(addition.servers ?? []), target);
}

/** The servers that the decorators of a class name, without those of its base classes. */
export function ownServersOn(target: object): readonly string[] {
  return Reflect.getOwnMetadata(OWN_SERVERS, target) ?? [];
}

/** The combined placement from all decorators of a class. */
export function placementOn(target: object): Placement {
  const value: Placement | undefined = Reflect.getMetadata(PLACEMENT, target);
  return value ?? {};
}

/** Whether `target` or one of its base classes has a placement decorator. */
export function hasPlacement(target: object): boolean {
  return Reflect.hasMetadata(PLACEMENT, target);
}

/** The union of two placements. */
export function mergePlacements(first: Placement, second: Placement): Placement {
  const servers = new Set([...(first.servers ?? []), ...(second.servers ?? [])]);
  return {
    coreApi: first.coreApi === true || second.coreApi === true,
    preInit: first.preInit === true || second.preInit === true,
    serveUnix: first.serveUnix === true || second.serveUnix === true,
    servers: [...servers],
  };
}

/** Merges `addition` into the flags of a class or a method. */
export function addFlags(target: object, addition: AccessFlags): void {
  const before: AccessFlags | undefined = Reflect.getOwnMetadata(FLAGS, target);
  Reflect.defineMetadata(FLAGS, { ...before, ...addition }, target);
}

/** The union of a method's flags and its controller's flags. */
export function flagsOn(controller: object | undefined, method: object): AccessFlags {
  const ofClass: AccessFlags | undefined =
    controller === undefined ? undefined : Reflect.getMetadata(FLAGS, controller);
  const ofMethod: AccessFlags | undefined = Reflect.getMetadata(FLAGS, method);
  return { ...ofClass, ...ofMethod };
}

/**
 * The names of the listeners that a placement selects.
 *
 * @param controller the class name, for the error message
 * @throws MicroclusterError `PLACEMENT_CONTRADICTION` if the settings are mutually exclusive
 */
export function listenersOf(controller: string, placement: Placement): readonly string[] {
  const { coreApi = false, preInit = false, serveUnix = false, servers = [] } = placement;
  if (serveUnix && !coreApi && servers.length > 0) {
    throw new MicroclusterError('PLACEMENT_CONTRADICTION', {
      controller,
      reason: `Cannot serve non-core API resources over the core unix socket (@ServeUnix() with the server "${servers.join('", "')}"; add @CoreApi() or drop @ServeUnix())`,
    });
  }
  if (coreApi && servers.length > 0) {
    throw new MicroclusterError('PLACEMENT_CONTRADICTION', {
      controller,
      reason: `it is both on the Core API (@CoreApi() or coreApi) and on the additional server "${servers.join('", "')}"; use one of them, or two controllers`,
    });
  }
  return [
    ...(coreApi ? [CORE_LISTENER] : []),
    ...(coreApi && preInit ? [PRE_INIT_LISTENER] : []),
    ...(serveUnix ? [UNIX_LISTENER] : []),
    ...servers,
  ];
}

/** The access rule of one method of a controller that is served on `listeners`. */
export function ruleOf(
  listeners: readonly string[],
  placement: Placement,
  flags: AccessFlags,
): AccessRule {
  return {
    listeners,
    allowedBeforeInit: placement.preInit === true || flags.allowedBeforeInit === true,
    allowedDuringShutdown: flags.allowedDuringShutdown === true,
    allowUntrusted: flags.allowUntrusted === true,
    proxyTarget: flags.proxyTarget === true,
  };
}
