/** Error helpers of the CLI. */

/** The user pressed Ctrl-C while the daemon was changing something. */
export class InterruptedError extends Error {
  override readonly name = 'InterruptedError';

  constructor(
    cause: unknown,
    message = 'the daemon may still complete the operation, so check before you retry it',
  ) {
    super(message, { cause });
  }
}

/** The message of an error, without its name or stack. */
export function describeError(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
