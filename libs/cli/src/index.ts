/** The `microctl` CLI, for applications that provide it under their own name. */
export { runCommandLine } from './run-command-line.js';
export type {
  ApplicationCommand,
  CommandCall,
  CommandLineOptions,
  OptionValue,
} from './application-command.js';
export type { Method, RequestOptions } from './connection.js';
export { parseResponse } from './connection.js';
export type { Settings } from './settings.js';
export type { Terminal } from './terminal.js';
export { assertAddress } from './address.js';
export { parseDuration, parseTimeLimit } from '@microcluster/nest/operator-input';
