/** Process warnings, which appear even if the application has configured no logger for TypeORM. */

/** A daemon creates several data sources from the same options and entities. */
const emitted = new Set<string>();

/** @param log always receives the message, which then causes no later warning either */
export function warnOnce(code: string, message: string, log?: (message: string) => void): void {
  if (log) log(message);
  else if (!emitted.has(message)) process.emitWarning(message, { code });
  emitted.add(message);
}

/** Only for an option without which the data is as safe. */
export function warnAboutIgnored(option: string, advice: string): void {
  warnOnce('DQLITE_IGNORED_OPTION', `${option} has no effect: ${advice}. Remove it.`);
}
