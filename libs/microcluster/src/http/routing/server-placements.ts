/** Resolves the listeners of a controller from its decorators and the servers that it belongs to. */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { listenersOf, mergePlacements, type Placement } from '../access/access-metadata.js';

/** The settings of a server in the `servers` map. */
export interface ServerDefinition {
  /**
   * Whether its controllers are served on the Core API listener. Otherwise the server has a listener with its own name.
   */
  readonly coreApi: boolean;
  readonly preInit: boolean;
  readonly serveUnix: boolean;
  /**
   * Whether it is a public server, which also serves all routes without a placement, to any client. Default `false`.
   */
  readonly isPublic?: boolean;
}

/** The resolved placement of one controller. */
export interface ResolvedPlacement {
  readonly placement: Placement;
  readonly listeners: readonly string[];
  /** Whether it has `@PreInit()` or the equivalent Core API server, as opposed to an additional server that opens early. */
  readonly hasOwnPreInit: boolean;
  /**
   * The declared server that placed the controller on each listener. Listeners that only decorators selected are
   * omitted.
   */
  readonly serverByListener: ReadonlyMap<string, string>;
}

/** The declared servers and their controllers. */
export class ServerPlacements {
  private readonly definitions = new Map<string, ServerDefinition>();
  private readonly assigned = new Map<object, Set<string>>();

  /** Names of the public servers. */
  get publicServers(): readonly string[] {
    return [...this.definitions]
      .filter(([, { isPublic }]) => isPublic === true)
      .map(([name]) => name);
  }

  /** Whether the named server is also available before this member is initialized. */
  isPreInit(name: string): boolean {
    return this.definitions.get(name)?.preInit === true;
  }

  define(name: string, definition: ServerDefinition): void {
    this.definitions.set(name, definition);
  }

  assign(controller: object, server: string): void {
    const servers = this.assigned.get(controller) ?? new Set();
    this.assigned.set(controller, servers.add(server));
  }

  /**
   * Combines the placements from decorators and servers. One server may place a controller on the Core API listener
   * while another places it on a separate listener.
   *
   * @param decorated the placement from the class's decorators
   * @throws MicroclusterError `PLACEMENT_CONTRADICTION` if a decorator excludes one of the servers
   */
  resolve(controller: object, decorated: Placement): ResolvedPlacement {
    const names = new Set([...(decorated.servers ?? []), ...(this.assigned.get(controller) ?? [])]);
    const core = [...names].filter((name) => this.definitions.get(name)?.coreApi === true);
    const additional = [...names].filter((name) => !core.includes(name));
    const fromServers = core.map((name) => placementOfCore(this.definitions.get(name)));
    const onCore = [{ ...decorated, servers: [] }, ...fromServers].reduce(mergePlacements);
    if (fromServers.length === 0) {
      // Throws if a decorator contradicts one of the servers.
      listenersOf(nameOf(controller), { ...decorated, servers: additional });
    } else if (decorated.coreApi === true && additional.length > 0) {
      contradict(
        controller,
        `it is both on the Core API (@CoreApi()) and on the additional server "${additional.join('", "')}" (coreApi: false); drop one of them, or let only servers place it`,
      );
    }
    const preInit =
      onCore.preInit === true ||
      additional.some((name) => this.definitions.get(name)?.preInit === true);
    const listeners = [...listenersOf(nameOf(controller), onCore), ...additional];
    const serverByListener = new Map([
      ...core.flatMap((name) =>
        listenersOf(nameOf(controller), placementOfCore(this.definitions.get(name))).map(
          (listener) => [listener, name] as const,
        ),
      ),
      ...additional
        .filter((name) => this.definitions.has(name))
        .map((name) => [name, name] as const),
    ]);
    return {
      placement: { ...onCore, preInit, servers: additional },
      listeners,
      hasOwnPreInit: onCore.preInit === true,
      serverByListener,
    };
  }
}

/** The name of a controller, for error messages. */
export function nameOf(controller: object): string {
  return typeof controller === 'function' ? controller.name : String(controller);
}

function placementOfCore(definition: ServerDefinition | undefined): Placement {
  return {
    coreApi: true,
    preInit: definition?.preInit === true,
    serveUnix: definition?.serveUnix === true,
  };
}

function contradict(controller: object, reason: string): never {
  throw new MicroclusterError('PLACEMENT_CONTRADICTION', {
    controller: nameOf(controller),
    reason,
  });
}
