/**
 * Has the browser save a backup. The file never passes through the page, so its size does not matter. The page cannot
 * observe such a download, and asks the member for its progress.
 */
import type { BackupDownload, DownloadTicket } from '@microcluster/nest/client';
import { messageOf, request } from '../../api/client.js';
import { delay } from '../../api/clock.js';
import { sessionEnded, sessionState } from './session-state.js';

const POLL_MS = 400;
/** How long the progress may be unavailable: before the browser's request arrives, or while the member is silent. */
const SILENCE_MS = 15_000;

export type Download = BackupDownload & { readonly file: string };

export const download = sessionState<Download | undefined>(undefined);

export function isActive({ state }: Download): boolean {
  return state === 'copying' || state === 'sending';
}

export async function downloadBackup(): Promise<void> {
  const signal = sessionEnded();
  const time = new Date().toISOString().replaceAll(/:|\.\d+/g, '');
  const id = crypto.getRandomValues(new Uint32Array(3)).join('-');
  const target = `core/control/backup?id=${id}`;
  let current: Download = {
    file: `backup-${time}.mcb`,
    state: 'copying',
    sent: 0,
    total: null,
    error: null,
  };
  const update = (change: Partial<Download>): void => {
    current = { ...current, ...change };
    if (!signal.aborted) download.value = current;
  };
  update({});
  try {
    const body = { path: `/${target}` };
    const { ticket } = await request<DownloadTicket>('POST', 'core/1.0/tickets', {
      body,
      signal,
    });
    const href = `${target}&ticket=${encodeURIComponent(ticket)}`;
    Object.assign(document.createElement('a'), { href, download: current.file }).click();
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
