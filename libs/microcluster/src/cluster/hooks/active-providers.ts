/** Decides which providers the daemon starts and calls by itself. See DESIGN.md. */
import { Inject, Injectable, SetMetadata } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { instancesOf, typeOrmRoots, wrappersOf } from '../../compat/nest/container.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';

const RUNS_ON_WITNESS = Symbol.for('@microcluster/nest:runs-on-witness');

/**
 * Makes a witness treat a provider, or all providers of a module, as any other member does. It then runs their Nest
 * lifecycle hooks, their cluster hooks, and their methods with `@OnClusterMessage()`, `@MemberRoute()`,
 * `@ManagementAuthenticator()`, `@ReadinessCheck()` or `@DoctorCheck()`.
 *
 * The decorator does not extend to injected providers or imported modules. A witness never serves controllers or
 * gateways, and never runs the handlers of `@microcluster/services`.
 */
export function RunsOnWitness(): ClassDecorator {
  return SetMetadata(RUNS_ON_WITNESS, true);
}

@Injectable()
export class ActiveProviders {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: Pick<ParsedDaemonArgs, 'witness'>,
    private readonly modules: ModulesContainer,
  ) {}

  /** Returns a test for the instances that exist now. On a member that is not a witness, all of them pass. */
  filter(): (instance: object) => boolean {
    return this.args.witness ? this.witnessFilter() : () => true;
  }

  /** What {@link filter} returns on a witness. */
  witnessFilter(): (instance: object) => boolean {
    const modules = [
      ...[...this.modules.values()].filter(({ metatype }) => isMarked(metatype)),
      // Keep TypeORM's modules, whose shutdown hooks close the connections that their factories have opened.
      ...typeOrmRoots(this.modules),
    ];
    const inModules = new Set(modules.flatMap(wrappersOf).flatMap(instancesOf));
    return (instance) => inModules.has(instance) || isMarked(instance.constructor);
  }
}

function isMarked(type: unknown): boolean {
  return typeof type === 'function' && Reflect.hasMetadata(RUNS_ON_WITNESS, type);
}
