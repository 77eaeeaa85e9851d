/**
 * Throw this from a `@ReadinessCheck()` method if the member's service works, but lacks the latest data. The member is
 * not ready, but it gets the virtual address before a member whose check throws any other error.
 */
export class StaleStateError extends Error {
  override readonly name = 'StaleStateError';
  /** Whether the service is known to have earlier data. If not, the member ranks lower. Default `true`. */
  readonly hasData: boolean;

  constructor(message: string, options: { readonly hasData?: boolean } = {}) {
    super(message);
    this.hasData = options.hasData ?? true;
  }
}
