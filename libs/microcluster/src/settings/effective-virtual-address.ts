/** The virtual address that applies to this machine: its own, or else its copy of the cluster's. */
import { constants, open } from 'node:fs/promises';
import { performance } from '@microcluster/dqlite/internal/timers';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { z } from 'zod';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { STATE_LAYOUT } from '../state/layout.js';
import { StateFile, textFormat } from '../state/state-file.js';
import { parseVirtualIp } from './virtual-address-settings.js';

const COPY = new StateFile({
  entry: STATE_LAYOUT.virtualAddress,
  format: textFormat(z.string(), '\n'),
  onCorrupt: { action: 'ignore' },
});
/** Longer than any IP address. */
const MAX_FILE_BYTES = 64;

/**
 * Reads a member's copy of the cluster's address. Root calls this for a file that the daemon controls, so it follows no
 * link, cannot block, and quotes nothing.
 *
 * @throws InvalidValueError unless the file is missing, or has one valid address
 */
export async function readClusterAddress(stateDir: string): Promise<string | undefined> {
  const file = COPY.pathIn(stateDir);
  try {
    const handle = await open(
      file,
      constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK,
    );
    const { buffer, bytesRead } = await handle
      .read(Buffer.alloc(MAX_FILE_BYTES))
      .finally(() => handle.close());
    return parseVirtualIp(buffer.toString('utf8', 0, bytesRead).trim());
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return undefined;
    if (isSystemError(error, 'EACCES')) throw error;
    throw new InvalidValueError(
      `${file} is not a file with one valid IP address; restart the daemon, which replaces it`,
    );
  }
}

export class EffectiveVirtualAddress {
  /** When the address in force last changed, or the daemon started. Monotonic, in milliseconds. */
  changedAt = performance.now();
  /** The address in the file, or `null` if that is damaged. */
  private saved: string | undefined | null;

  private constructor(
    private readonly stateDir: string,
    /** From `MICROCLUSTER_VIRTUAL_ADDRESS`. */
    private readonly own: string | undefined,
  ) {}

  static async open(stateDir: string, own: string | undefined): Promise<EffectiveVirtualAddress> {
    const effective = new EffectiveVirtualAddress(stateDir, own);
    effective.saved = await readClusterAddress(stateDir).catch(() => null);
    return effective;
  }

  /** The cluster's address, as this member last read it from the database. */
  get ofCluster(): string | undefined {
    return this.saved ?? undefined;
  }

  get current(): string | undefined {
    return this.own ?? this.ofCluster;
  }

  /** Writes only a change, because each write makes systemd restart keepalived. Call it one at a time. */
  async save(address: string | undefined): Promise<void> {
    if (address === this.saved) return;
    await (address === undefined ? COPY.remove(this.stateDir) : COPY.write(this.stateDir, address));
    this.saved = address;
    if (this.own === undefined) this.changedAt = performance.now();
  }
}
