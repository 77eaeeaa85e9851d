/** Decides what a member asks of its installer. Pure. */
import type { UpdateRecord } from '../../database/tables/update-table.js';
import {
  UNFINISHED_PHASES,
  type InstallerRequest,
  type InstallerStatus,
} from '../../protocol/installer.js';
import { isActive } from '../../protocol/updates.js';

export interface LocalFacts {
  readonly name: string;
  /** The release that is running. */
  readonly version: string;
  /** Whether the database is open to the application. */
  readonly isOpen: boolean;
  readonly status: Pick<InstallerStatus, 'id' | 'phase' | 'standalone'> | undefined;
}

/**
 * The record is the only source of commands, so a former leader cannot start an installation, and a member that has
 * been away catches up by itself.
 *
 * @returns `undefined` if the installer's status already agrees with the record
 */
export function decideRequest(
  { upload, rollout, committed }: UpdateRecord,
  { name, version, isOpen, status }: LocalFacts,
): InstallerRequest | undefined {
  const isBusy = status !== undefined && UNFINISHED_PHASES.has(status.phase);
  if (status !== undefined && (isBusy || status.phase === 'checked')) {
    const { id } = status;
    if (status.standalone) return undefined;
    if (id === committed) return { id, action: isBusy ? 'finish' : 'roll-back' };
    if (rollout?.id === id && isActive(rollout)) {
      // A waiting upgrade opens the database only after its migrations, so the previous release could not start.
      if (isBusy && rollout.waiting && isOpen && version === rollout.version)
        return { id, action: 'finish' };
      if (rollout.turn !== name) return undefined;
      if (rollout.state === 'rolling-back') return { id, action: 'roll-back' };
      if (isBusy && status.phase !== 'installing') return undefined;
      const { migration_seconds, irreversible, waiting, hold = false } = rollout;
      return { id, action: 'install', migration_seconds, irreversible, waiting, hold };
    }
    if (isBusy || upload === undefined) return { id, action: 'roll-back' };
  }
  if (upload === undefined || upload.id === status?.id || upload.version === version)
    return undefined;
  return { id: upload.id, action: 'check', digest: upload.digest, dry_run: upload.tester === name };
}
