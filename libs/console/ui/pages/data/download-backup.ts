/**
 * Has the browser save a backup. The file never passes through the page, so its size does not matter. The page cannot
 * observe such a download, and asks the member for its progress.
 */
import type { BackupDownload } from '@microcluster/nest/client';
import type { Signal } from '@preact/signals';
import { messageOf, path, request } from '../../api/client.js';
import { delay } from '../../api/clock.js';
import { startDownload } from '../../api/download.js';
import { sessionEnded, sessionState } from './session-state.js';

const POLL_MS = 400;
/** How long the progress may be unavailable: before the browser's request arrives, or while the member is silent. */
const SILENCE_MS = 15_000;

export type Download = BackupDownload & {
  readonly file: string;
  /** Absent for a new backup. */
  readonly location?: string;
};

/** The download of a new backup. */
export const download = sessionState<Download | undefined>(undefined);
/** The latest download of a stored backup. */
export const storedDownload = sessionState<Download | undefined>(undefined);

export function isActive(current: Download | undefined): boolean {
  return current?.state === 'copying' || current?.state === 'sending';
}

export function downloadBackup(): Promise<void> {
  const time = new Date().toISOString().replaceAll(/:|\.\d+/g, '');
  return save('core/control/backup?', { file: `backup-${time}.mcb` }, download);
}

export function downloadStoredBackup(location: string): Promise<void> {
  const file = location.slice(location.lastIndexOf('/') + 1);
  const prefix = path`core/control/backups/file?location=${location}&`;
  return save(prefix, { file, location }, storedDownload);
}

/** @param prefix the URL up to its next query parameter */
async function save(
  prefix: string,
  names: Pick<Download, 'file' | 'location'>,
  shown: Signal<Download | undefined>,
): Promise<void> {
  const signal = sessionEnded();
  const id = crypto.getRandomValues(new Uint32Array(3)).join('-');
  const target = `${prefix}id=${id}`;
  let current: Download = { ...names, state: 'copying', sent: 0, total: null, error: null };
  shown.value = current;
  const update = (change: Partial<Download>): void => {
    // A later download or the end of the session replaces this one's progress.
    const isShown = shown.peek() === current;
    current = { ...current, ...change };
    if (isShown) shown.value = current;
  };
  try {
    await startDownload(target, current.file, signal);
    while (isActive(current)) update(await nextProgress(id, signal));
  } catch (error) {
    update({ state: 'failed', error: messageOf(error) });
  }
}

async function nextProgress(id: string, signal: AbortSignal): Promise<BackupDownload> {
  const deadline = performance.now() + SILENCE_MS;
  for (;;) {
    await delay(POLL_MS, signal);
    try {
      return await request('GET', `core/control/backup-downloads/${id}`, { signal });
    } catch (cause) {
      signal.throwIfAborted();
      if (performance.now() < deadline) continue;
      throw new Error(`The member does not report on the download: ${messageOf(cause)}`, { cause });
    }
  }
}
