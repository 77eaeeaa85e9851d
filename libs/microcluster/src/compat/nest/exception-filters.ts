/** Changes which exception filter handles the errors that the application leaves to Nest. */
import { BaseExceptionFilter, type ApplicationConfig, type ModulesContainer } from '@nestjs/core';
import { requireApi, requireMethods } from '../require-api.js';

export function checkExceptionFilters(config: ApplicationConfig): void {
  requireMethods(config, ['getGlobalFilters'], '@nestjs/core', 'ApplicationConfig');
  // Verify that this is the live list, because adding to a copy would have no effect.
  const filters = config.getGlobalFilters();
  const isLiveList = Array.isArray(filters) && filters === config.getGlobalFilters();
  requireApi(isLiveList, '@nestjs/core', 'ApplicationConfig.getGlobalFilters()');
  const methods = ['handleUnknownError', 'isHttpError'];
  requireMethods(BaseExceptionFilter.prototype, methods, '@nestjs/core', 'BaseExceptionFilter');
}

/**
 * Makes `fallback` handle every error that no filter of the application handles.
 *
 * Call it once, after the application has registered its filters and before Nest creates the routes, which copy the list.
 * `APP_FILTER` cannot do this, because its position depends on the order of imports.
 */
export function installFallbackFilter(
  config: ApplicationConfig,
  modules: ModulesContainer,
  fallback: BaseExceptionFilter,
): void {
  // A filter that calls `super.catch()`, as error trackers do, responds without consulting any other filter.
  for (const filter of applicationFilters(config, modules)) {
    if (inheritsUnknownErrorHandler(filter))
      filter.handleUnknownError = fallback.handleUnknownError;
  }
  // Put the fallback first, because Nest tries the filters from the end of the list.
  config.getGlobalFilters().unshift(fallback);
}

/** The global filters, and the prototypes of enhancers that Nest instantiates for `@UseFilters()` or per request. */
function* applicationFilters(
  config: ApplicationConfig,
  modules: ModulesContainer,
): Generator<unknown, void> {
  yield* config.getGlobalFilters();
  for (const { injectables } of modules.values()) {
    for (const { metatype } of injectables.values()) yield metatype?.prototype;
  }
}

function inheritsUnknownErrorHandler(filter: unknown): filter is BaseExceptionFilter {
  return (
    filter instanceof BaseExceptionFilter &&
    filter.handleUnknownError === BaseExceptionFilter.prototype.handleUnknownError
  );
}

/** Ends a response whose headers are sent, as Nest's own filter does. Early releases of version 12 lack that method. */
export function abortResponse(
  filter: object,
  response: unknown,
  adapter: { end(response: unknown): unknown },
): void {
  const abort: unknown = Reflect.get(filter, 'abortResponse');
  if (typeof abort === 'function') abort.call(filter, response, adapter);
  else adapter.end(response);
}
