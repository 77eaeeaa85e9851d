/** Imitates macOS for the Node processes that a test starts. `like-macos.cjs` says what differs. */
import { fileURLToPath } from 'node:url';

const PRELOAD = fileURLToPath(new URL('like-macos.cjs', import.meta.url));

/** The variables to add to a process's environment. Its children inherit them. */
export function likeMacOs(): { NODE_OPTIONS: string } {
  return { NODE_OPTIONS: `--require ${JSON.stringify(PRELOAD)}` };
}
