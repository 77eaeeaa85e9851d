/** Reads a backup's header before it is uploaded, so that the user can check it. The member verifies the checksum. */
import type { BackupHeader } from '@microcluster/nest/client';

const MAX_HEADER_BYTES = 64 * 1024;

export type BackupSummary = Pick<BackupHeader, 'created' | 'member' | 'application'>;

/** @throws Error that says why the file cannot be restored */
export async function readBackupHeader(file: File): Promise<BackupSummary> {
  const start = await file.slice(0, MAX_HEADER_BYTES).text();
  if (/^(?:age-encryption\.org\/|-----BEGIN AGE )/.test(start)) {
    throw new Error(
      `${file.name} is encrypted. Restore it with microctl restore --identity, so that the key stays on your machine`,
    );
  }
  const isSqlite = start.startsWith('SQLite format 3\0');
  // In the current format, the header is the last line but one. In the first format, it is the first line.
  const line = isSqlite
    ? (await file.slice(-MAX_HEADER_BYTES).text()).split('\n').at(-3)
    : start.split('\n')[0];
  const header = parseHeader(line ?? '');
  if (header !== undefined) return header;
  throw new Error(
    isSqlite
      ? `${file.name} is a truncated backup, or a plain SQLite database. Choose a complete backup`
      : `${file.name} is not a backup. Choose a file from this page or from microctl backup`,
  );
}

function parseHeader(line: string): BackupSummary | undefined {
  try {
    const { format, created, member, application } = JSON.parse(line) as Record<string, unknown>;
    if (format !== 'microcluster-backup') return undefined;
    return { created: String(created), member: String(member), application: String(application) };
  } catch {
    return undefined;
  }
}
