/** The startup check for every private API of Nest that a daemon uses. */
import type { Provider } from '@nestjs/common';
import { ApplicationConfig, DiscoveryService, ModulesContainer } from '@nestjs/core';
import { checkContainer } from './container.js';
import { checkExceptionFilters } from './exception-filters.js';
import { checkGateways } from './gateways.js';
import { checkRouteMetadata } from './route-metadata.js';
import { checkSecurityHook } from './security-hook.js';

/** Makes the creation of the application fail with `INCOMPATIBLE_DEPENDENCY` if an API is missing or has changed. */
export const NEST_COMPATIBILITY_CHECK: Provider = {
  provide: Symbol('Nest compatibility check'),
  inject: [ModulesContainer, ApplicationConfig],
  useFactory: (modules: ModulesContainer, config: ApplicationConfig) => {
    checkContainer(modules);
    checkExceptionFilters(config);
    checkGateways(new DiscoveryService(modules), config);
    checkRouteMetadata();
    checkSecurityHook();
    return true;
  },
};
