/** Which members still have to get which additional server's certificate; kept across restarts. */
import { z } from 'zod';
import { STATE_LAYOUT } from '../../state/layout.js';
import { SerialQueue } from '../../state/serial-queue.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';

const file = new StateFile<PendingDeliveries>({
  entry: STATE_LAYOUT.pendingCertificateUpdates,
  format: jsonFormat(z.record(z.string(), z.array(z.string()))),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

/** Member names by certificate name. */
export type PendingDeliveries = Readonly<Record<string, readonly string[]>>;

export class Deliveries {
  private readonly queue = new SerialQueue();

  /** @param directory `certificates/` of the state directory */
  constructor(private readonly directory: string) {}

  /** All of them; a file that cannot be read counts as empty, since a replacement can be repeated. */
  async pending(): Promise<PendingDeliveries> {
    return (await file.read(this.directory)) ?? {};
  }

  /** Notes who lacks the certificate; nobody removes the note. */
  set(certificate: string, members: readonly string[]): Promise<void> {
    return this.change((pending) => ({ ...pending, [certificate]: members }));
  }

  /** Notes that one member needs it no longer. */
  settle(certificate: string, member: string): Promise<void> {
    return this.change((pending) => ({
      ...pending,
      [certificate]: (pending[certificate] ?? []).filter((name) => name !== member),
    }));
  }

  private change(update: (pending: PendingDeliveries) => PendingDeliveries): Promise<void> {
    return this.queue.run(() => this.store(update));
  }

  private async store(update: (pending: PendingDeliveries) => PendingDeliveries): Promise<void> {
    const before = await this.pending();
    const after = Object.entries(update(before)).filter(([, members]) => members.length > 0);
    if (after.length > 0) {
      await file.write(this.directory, Object.fromEntries(after));
    } else if (Object.keys(before).length > 0) {
      await file.remove(this.directory);
    }
  }
}
