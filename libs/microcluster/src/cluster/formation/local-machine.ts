/** This machine's part in formation: its durable record, its secrets, and how it describes itself. */
import { createHash, randomUUID, type KeyObject } from 'node:crypto';
import { z } from 'zod';
import { errorMessage } from '../../errors/causes.js';
import type { ParsedFormation } from '../../settings/formation-settings.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { SerialQueue } from '../../async/serial-queue.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';
import type { DaemonState } from '../member/daemon-state.js';
import type { UpgradeCoordinator } from '../upgrade/upgrade-coordinator.js';
import { standingOf, type FormationRecord, type Self } from './decide-formation.js';
import { readSecretFile, type SecretFile } from './secret-file.js';

const recordFile = new StateFile<FormationRecord>({
  entry: STATE_LAYOUT.formation,
  format: jsonFormat(
    z.object({
      machine: z.uuid(),
      promisedTo: z.string().max(64).optional(),
      cluster: z.string().max(64).optional(),
      isFormed: z.boolean().optional(),
    }),
  ),
  // Assume an unknown cluster, because the damaged record may have named one.
  onCorrupt: { action: 'assume', value: { machine: randomUUID(), cluster: 'unknown' } },
});

/** Gives a copy of a disk image its own ID. A record with a promise or a cluster stays, because safety depends on it. */
export async function removeUnusedMachineId(stateDir: string): Promise<void> {
  const record = await recordFile.read(stateDir);
  if ((record?.promisedTo ?? record?.cluster) === undefined) await recordFile.remove(stateDir);
}

export interface LocalMachineDeps {
  readonly settings: ParsedFormation;
  readonly stateDir: string;
  readonly version: string;
  readonly witness: boolean;
  readonly lifecycle: Pick<DaemonState, 'name'>;
  readonly upgrades: Pick<UpgradeCoordinator, 'versions' | 'extensions'>;
}

export class LocalMachine {
  /** The secrets, or the reason why the file is unusable. */
  secretFile: SecretFile | { readonly fault: string } = { fault: 'The secret file was not read' };
  private readonly queue = new SerialQueue();

  private constructor(
    private readonly deps: LocalMachineDeps,
    private stored: FormationRecord,
  ) {}

  /** Reads the record, or creates it at the first start. */
  static async open(deps: LocalMachineDeps): Promise<LocalMachine> {
    let record = await recordFile.read(deps.stateDir);
    if (record === undefined) {
      record = { machine: randomUUID() };
      await recordFile.write(deps.stateDir, record);
    }
    const machine = new LocalMachine(deps, record);
    await machine.reloadSecrets();
    return machine;
  }

  /** Always equal to the file, so that no message reveals a promise that a crash could lose. */
  get record(): FormationRecord {
    return this.stored;
  }

  /** Empty while the file is unusable, so that deleting a secret always revokes it. */
  get secrets(): readonly KeyObject[] {
    return 'fault' in this.secretFile ? [] : this.secretFile.secrets;
  }

  get self(): Self {
    const { settings, version, witness, lifecycle, upgrades } = this.deps;
    return {
      name: settings.name,
      machine: this.stored.machine,
      founders: settings.founders.map(({ name, address }) => `${name}=${address}`).join(','),
      release: releaseOf(upgrades),
      version,
      witness,
      standing: standingOf(lifecycle.name, this.stored, settings.joinOnly),
    };
  }

  /** Reads the secret file again, so that a rotation needs no restart. Never rejects. */
  async reloadSecrets(): Promise<void> {
    this.secretFile = await readSecretFile(this.deps.settings.secretFile).catch(
      (error: unknown) => ({ fault: errorMessage(error) }),
    );
  }

  /**
   * Changes the record durably. Changes run one at a time.
   *
   * @param change returns the new record, or the same object to keep it
   */
  update(change: (record: FormationRecord) => FormationRecord): Promise<void> {
    return this.queue.run(async () => {
      const record = change(this.stored);
      if (record === this.stored) return;
      await recordFile.write(this.deps.stateDir, record);
      this.stored = record;
    });
  }
}

/** What the leader compares before it admits a member. */
export function releaseOf({ versions, extensions }: LocalMachineDeps['upgrades']): string {
  const digest = createHash('sha256').update(extensions.join()).digest('hex').slice(0, 8);
  return `schema ${versions.internal}/${versions.external}, API ${digest}`;
}
