/** The backup to restore: a file of the user, or one that the cluster has stored. */
import type { BackupHead } from '@microcluster/nest/client';
import { messageOf, path, request } from '../../api/client.js';

const MAX_HEADER_BYTES = 64 * 1024;
/** The member may have to ask another member or S3. */
const HEAD_TIMEOUT_MS = 60_000;

export type BackupSource = ({ readonly file: File } | { readonly location: string }) & {
  readonly encrypted: boolean;
  /** Decrypts only this backup. */
  readonly fileKey?: string;
};

/** The first bytes, which contain the header of an encrypted backup. */
export async function readHead(source: BackupSource): Promise<Uint8Array> {
  if ('file' in source) {
    return new Uint8Array(await source.file.slice(0, MAX_HEADER_BYTES).arrayBuffer());
  }
  const target = path`core/control/backups/head?location=${source.location}`;
  const { base64 } = await request<BackupHead>('GET', target, { timeoutMs: HEAD_TIMEOUT_MS }).catch(
    (cause: unknown) => {
      // A dialog would report an ApiError without a response as a change with an unknown outcome.
      throw new Error(messageOf(cause), { cause });
    },
  );
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

/**
 * Rejects a wrong file before it is uploaded. The member verifies the checksum.
 *
 * @throws Error that says why the file cannot be restored
 */
export async function sourceOfFile(file: File): Promise<BackupSource> {
  const start = await file.slice(0, MAX_HEADER_BYTES).text();
  if (start.startsWith('age-encryption.org/')) return { file, encrypted: true };
  if (start.startsWith('-----BEGIN AGE ')) {
    throw new Error(
      `${file.name} is encrypted as text, with age --armor. Restore it with microctl restore --identity`,
    );
  }
  const isSqlite = start.startsWith('SQLite format 3\0');
  // In the current format, the header is the last line but one. In the first format, it is the first line.
  const line = isSqlite
    ? (await file.slice(-MAX_HEADER_BYTES).text()).split('\n').at(-3)
    : start.split('\n')[0];
  if (isHeader(line ?? '')) return { file, encrypted: false };
  throw new Error(
    isSqlite
      ? `${file.name} is a truncated backup, or a plain SQLite database. Choose a complete backup`
      : `${file.name} is not a backup. Choose a file from this page or from microctl backup`,
  );
}

function isHeader(line: string): boolean {
  try {
    return (JSON.parse(line) as { format?: unknown }).format === 'microcluster-backup';
  } catch {
    return false;
  }
}
