/** `microctl cluster load`: loads the recovery archive of a stopped member. */
import type { LoadOutcome } from '@microcluster/nest/client';
import { localAppOf } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

interface LoadFlags {
  /** Load the archive even if this member has data that it lacks. */
  readonly discardNewerData?: boolean;
}

/** Loads the archive, and prints what happened to the member's data. */
export async function loadArchive(
  settings: Settings,
  { discardNewerData = false }: LoadFlags,
): Promise<void> {
  const app = await localAppOf(settings);
  const outcome = await withProgress(settings, 'Loading the recovery archive', () =>
    app.loadRecoveryArchive({ discardNewerData, signal: settings.signal }),
  );
  settings.terminal.out(describe(outcome));
}

function describe(outcome: LoadOutcome): string {
  if (outcome.status !== 'loaded') {
    return outcome.status === 'resumed'
      ? 'Completed the interrupted load of the recovery archive.\n'
      : 'This member already has the data of the recovery archive. Nothing was changed.\n';
  }
  const lines = ['Loaded the recovery archive.'];
  if (outcome.discarded !== undefined) {
    const { member, archive } = outcome.discarded;
    lines.push(
      `Discarded newer data: the log of this member ended at term ${member.term}, index ${member.index}, and the archive ends at term ${archive.term}, index ${archive.index}.`,
    );
  }
  lines.push(`The previous database of this member is in ${outcome.backup}`);
  return `${lines.join('\n')}\n`;
}
