import { startWatchdog } from '../../libs/testing/src/cluster/process/watchdog.js';
import * as shared from '../../scripts/demo/process-group.mjs';

const EXIT_TIMEOUT_MS = 120_000;

/** Process groups that are killed when this process exits. Ctrl-C does not reach them, and does not run test hooks. */
export class ProcessGroups extends shared.ProcessGroups {
  constructor(owner: string) {
    super(owner, EXIT_TIMEOUT_MS, startWatchdog);
  }
}
