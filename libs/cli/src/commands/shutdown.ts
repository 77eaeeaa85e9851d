/** `microctl shutdown`: stops the daemon. */
import { request } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** Shuts the daemon down. Prints nothing on success. */
export async function shutdown(settings: Settings): Promise<void> {
  const query = { timeout_ms: String(settings.timeoutMs) };
  await withProgress(settings, 'Stopping the daemon', () =>
    request(settings, 'POST', '/core/control/shutdown', { query }),
  );
}
