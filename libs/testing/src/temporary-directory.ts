/** Temporary directories that are removed when the process exits, even if a test does not clean up. */
import { rmSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

const leftOver = new Set<string>();
let watching = false;

/** Creates a directory with a short path, because the path of a Unix socket is limited to 103 bytes on macOS. */
export async function makeTemporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), 'mc-test-'));
  leftOver.add(directory);
  if (!watching) {
    watching = true;
    process.once('exit', removeAll);
  }
  return directory;
}

/** Recursively removes a directory created by {@link makeTemporaryDirectory}. */
export async function removeTemporaryDirectory(directory: string): Promise<void> {
  leftOver.delete(directory);
  await rm(directory, { recursive: true, force: true, maxRetries: 5 });
}

/** Keeps the directory for inspection after the process exits. */
export function keepTemporaryDirectory(directory: string): void {
  leftOver.delete(directory);
}

function removeAll(): void {
  for (const directory of leftOver) rmSync(directory, { recursive: true, force: true });
}
