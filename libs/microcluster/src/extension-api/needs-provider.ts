/** Warns about a class whose decorators have no effect, because the module that reads them is not imported. */
import { Inject, Injectable, type InjectionToken, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { isProvided } from '../compat/nest/container.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../settings/parse-daemon-args.js';

interface Need {
  readonly token: InjectionToken;
  readonly advice: string;
}

const NEEDS = Symbol.for('@microcluster/nest:needs-provider');

/** Logs a warning with `advice` at startup if the application uses the class, but no module provides `token`. */
export function NeedsProvider(token: InjectionToken, advice: string): ClassDecorator {
  return ({ prototype }) => {
    const others = needsOf(prototype).filter((need) => need.token !== token);
    Reflect.defineMetadata(NEEDS, [...others, { token, advice }], prototype);
  };
}

@Injectable()
export class NeededProviders implements OnModuleInit {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly discovery: DiscoveryService,
    private readonly modules: ModulesContainer,
  ) {}

  onModuleInit(): void {
    const wrappers = [...this.discovery.getProviders(), ...this.discovery.getControllers()];
    for (const instance of new Set<unknown>(wrappers.map((wrapper) => wrapper.instance))) {
      if (typeof instance !== 'object' || instance === null) continue;
      for (const { token, advice } of needsOf(instance)) {
        if (isProvided(this.modules, token)) continue;
        this.args.logger.warn({
          event: 'module-missing',
          class: instance.constructor.name,
          advice,
        });
      }
    }
  }
}

function needsOf(instance: object): readonly Need[] {
  return Reflect.getMetadata(NEEDS, instance) ?? [];
}
