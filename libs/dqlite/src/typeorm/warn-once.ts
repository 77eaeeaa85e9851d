/** Process warnings, which appear even if the application has configured no logger for TypeORM. */

/** A daemon creates several data sources from the same options and entities. */
const emitted = new Set<string>();

export function warnOnce(code: string, message: string): void {
  if (emitted.has(message)) return;
  emitted.add(message);
  process.emitWarning(message, { code });
}
