/** The contexts under which Nest logs. If Nest renames one, the log only gets noisier, so they need no startup check. */

/** The contexts in which Nest reports each module, controller and route that it loads. */
export const STARTUP_LOG_CONTEXTS: ReadonlySet<string> = new Set([
  'InstanceLoader',
  'NestApplication',
  'NestFactory',
  'RouterExplorer',
  'RoutesResolver',
]);

/** The context in which Nest logs a startup error before it rethrows the error. */
export const STARTUP_ERROR_CONTEXT = 'ExceptionHandler';
