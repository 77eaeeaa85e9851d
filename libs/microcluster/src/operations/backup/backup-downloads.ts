/** The progress of backup downloads, for a client that cannot observe its own: a page that has the browser save it. */
import { pipeline, Transform, type Readable } from 'node:stream';
import { messageOf } from '../../errors/error-mapping.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { BackupDownload } from '../../protocol/backup-status.js';

/** How many downloads are remembered. */
const MAX_DOWNLOADS = 32;
const ID = /^[\w-]{1,64}$/;

/** Takes or opens a backup. It calls `onCopied` with the approximate size, if it knows that. */
type TakeBackup = (onCopied: (bytes: number) => void) => Promise<Readable>;

export class BackupDownloads {
  private readonly downloads = new Map<string, BackupDownload>();

  get(id: string): BackupDownload | undefined {
    return this.downloads.get(id);
  }

  /**
   * Takes a backup, and records under `id` how much of it has been read.
   *
   * @throws InvalidValueError if `id` is invalid; the errors of `take`
   */
  async track(id: string, take: TakeBackup): Promise<Readable> {
    if (!ID.test(id)) {
      throw new InvalidValueError('The id must be 1 to 64 letters, digits, hyphens or underscores');
    }
    const download: BackupDownload = { state: 'copying', sent: 0, total: null, error: null };
    this.remember(id, download);
    const fail = (error: string): void => void Object.assign(download, { state: 'failed', error });
    let backup: Readable;
    try {
      backup = await take((total) => (download.total = total));
      download.state = 'sending';
    } catch (error) {
      fail(messageOf(error));
      throw error;
    }
    const counted = new Transform({
      transform(chunk: Buffer, _encoding, done) {
        download.sent += chunk.length;
        done(null, chunk);
      },
    });
    counted.once('close', () => {
      if (counted.readableEnded) Object.assign(download, { state: 'sent', total: download.sent });
      else fail('The download was interrupted');
    });
    // Errors reach the consumer through the returned stream.
    return pipeline(backup, counted, () => undefined);
  }

  private remember(id: string, download: BackupDownload): void {
    this.downloads.set(id, download);
    const [oldest = id] = this.downloads.keys();
    if (this.downloads.size > MAX_DOWNLOADS) this.downloads.delete(oldest);
  }
}
