/** `@microcluster/console`: a web console for a cluster. */
export { ConsoleModule } from './console.module.js';
export type { ConsoleOptions } from './console-options.js';
export {
  ConsoleAction,
  ConsolePage,
  type ConsoleActionCall,
  type ConsoleActionOptions,
  type ConsoleColumn,
  type ConsoleContext,
  type ConsoleField,
  type ConsoleFile,
  type ConsolePageOptions,
  type ConsolePageProvider,
  type ConsoleQuery,
  type ConsoleRepositoryRows,
  type ConsoleRows,
} from './pages/decorators.js';
export { ConsoleFieldError } from './pages/input.js';
