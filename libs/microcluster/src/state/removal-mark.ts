/** Remembers that the cluster has removed this machine. The mark survives the wipe, and never causes one. */
import { z } from 'zod';
import { STATE_LAYOUT } from './layout.js';
import { StateFile, textFormat } from './state-file.js';

const file = new StateFile({
  entry: STATE_LAYOUT.removalMark,
  format: textFormat(z.string()),
  onCorrupt: { action: 'assume', value: '' },
});

export class RemovalMark {
  private isMarked = false;

  constructor(private readonly directory: string) {}

  get isSet(): boolean {
    return this.isMarked;
  }

  async load(): Promise<void> {
    this.isMarked = (await file.read(this.directory)) !== undefined;
  }

  /** Call this before the wipe. Otherwise, a crash could leave a state directory that looks new. */
  async set(): Promise<void> {
    this.isMarked = true;
    await file.write(this.directory, '');
  }

  async clear(): Promise<void> {
    if (!this.isMarked) return;
    this.isMarked = false;
    await file.remove(this.directory);
  }
}
