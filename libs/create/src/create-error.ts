/** A failure that the user can fix. The message says how, and is printed without a stack trace. */
export class CreateError extends Error {
  override readonly name = 'CreateError';
}
