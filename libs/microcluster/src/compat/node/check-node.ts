/** The startup check of the private Node APIs that listeners use. */
import { checkDetachedResponse } from './detached-response.js';
import { checkUpgradeOverride } from './http-server.js';
import { checkResponseHead } from './response-head.js';
import { checkTlsErrors } from './tls-errors.js';

/**
 * Runs every check synchronously and without I/O.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` for the first API that has changed
 */
export function checkNodeApis(): void {
  checkDetachedResponse();
  checkResponseHead();
  checkTlsErrors();
  checkUpgradeOverride();
}
