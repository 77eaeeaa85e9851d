/** Frees the disk space of an upload that has been read, because its commit needs as much again for the Raft log. */
import { open } from 'node:fs/promises';

export async function discardUpload(file: string): Promise<void> {
  const handle = await open(file, 'r+');
  try {
    await handle.truncate();
    // A file system with a journal reuses the space only after its next commit.
    await handle.sync();
  } finally {
    await handle.close();
  }
}
