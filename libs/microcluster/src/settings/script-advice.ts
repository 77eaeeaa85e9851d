/** Advice for a script, such as a seed script, that loads the application's module to reach the database. */
import { isDaemonProcess } from './test-process.js';

const ADVICE =
  "If this is a script that needs the database, do not load the application's module, because that starts a member. " +
  'Move the code into a @CliCommand() method, which your command line runs in the daemon. ' +
  'For initial data, use onModuleInit() or a migration.';

/** Appends the advice to an error that such a script causes. Under `runDaemon`, the error stays unchanged. */
export function withScriptAdvice<E extends Error>(error: E): E {
  if (isDaemonProcess()) return error;
  const message = `${error.message}\n${ADVICE}`;
  // Change the stack too, because Node and Nest print it instead of the message.
  const stack = error.stack?.replace(error.message, () => message);
  return Object.assign(error, { message, stack });
}
