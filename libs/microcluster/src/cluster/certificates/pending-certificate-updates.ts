/** Records which members have missed the rotation of an additional server's certificate. It survives restarts. */
import { z } from 'zod';
import { STATE_LAYOUT } from '../../state/layout.js';
import { SerialQueue } from '../../async/serial-queue.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';

const file = new StateFile<MembersByCertificate>({
  entry: STATE_LAYOUT.pendingCertificateUpdates,
  format: jsonFormat(z.record(z.string(), z.array(z.string()))),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

/** Follows the name of a certificate whose reset the members have missed. No name contains a slash. */
export const RESET_SUFFIX = '/reset';

/** Member names by certificate name. */
export type MembersByCertificate = Readonly<Record<string, readonly string[]>>;

export class PendingCertificateUpdates {
  private readonly queue = new SerialQueue();

  /** @param directory `certificates/` in the state directory */
  constructor(private readonly directory: string) {}

  /** Returns all pending updates. An unreadable file counts as empty, because the operator can repeat a rotation. */
  async pending(): Promise<MembersByCertificate> {
    return (await file.read(this.directory)) ?? {};
  }

  /** Records the members that lack the certificate. An empty list removes the entry. */
  set(certificate: string, members: readonly string[]): Promise<void> {
    return this.change((pending) => ({ ...pending, [certificate]: members }));
  }

  /** Records that a member no longer needs the certificate. */
  settle(certificate: string, member: string): Promise<void> {
    return this.change((pending) => ({
      ...pending,
      [certificate]: (pending[certificate] ?? []).filter((name) => name !== member),
    }));
  }

  private change(update: (pending: MembersByCertificate) => MembersByCertificate): Promise<void> {
    return this.queue.run(() => this.store(update));
  }

  private async store(
    update: (pending: MembersByCertificate) => MembersByCertificate,
  ): Promise<void> {
    const before = await this.pending();
    const after = Object.entries(update(before)).filter(([, members]) => members.length > 0);
    if (after.length > 0) {
      await file.write(this.directory, Object.fromEntries(after));
    } else if (Object.keys(before).length > 0) {
      await file.remove(this.directory);
    }
  }
}
