/** Sends a backup to the member, which restores it. It uses XMLHttpRequest, because fetch reports no upload progress. */
import type { RestoredBackup, RestorePreviewReply } from '@microcluster/nest/client';
import { ApiError, authorizationHeaders, errorOfResponse, send } from '../../api/client.js';
import { sessionEnded, sessionState } from './session-state.js';

type Restored = Pick<RestoredBackup, 'tables' | 'rows'> &
  Pick<RestorePreviewReply, 'orphaned_rows'>;

export type Restore =
  | {
      readonly state: 'running';
      readonly sent: number;
      readonly total: number;
      readonly cancel: () => void;
    }
  | ({ readonly state: 'done' } & Restored)
  | { readonly state: 'failed'; readonly error: ApiError }
  | { readonly state: 'canceled' };

export const restore = sessionState<Restore | undefined>(undefined);

/** Has the member check the backup. @returns the tables and rows that a restore would drop */
export async function previewRestore(
  file: File,
  signal: AbortSignal,
): Promise<RestorePreviewReply> {
  const headers = { 'Content-Type': 'application/octet-stream' };
  const response = await send('core/control/restore-preview', {
    method: 'POST',
    headers,
    body: file,
    signal,
  });
  const { metadata } = (await response.json()) as { metadata: RestorePreviewReply };
  return metadata;
}

/** Sets {@link restore} as the request proceeds. The browser streams the file from the disk. */
export function uploadBackup(file: File): void {
  const request = new XMLHttpRequest();
  const finished = new AbortController();
  const ended = sessionEnded();
  const cancel = (): void => request.abort();
  let sent = 0;
  let isCanceled = false;
  const showProgress = (): void => {
    restore.value = { state: 'running', sent, total: file.size, cancel };
  };
  request.upload.addEventListener('progress', ({ loaded }) => {
    sent = Math.max(sent, loaded);
    showProgress();
  });
  request.addEventListener('abort', () => (isCanceled = true));
  request.addEventListener('loadend', () => {
    finished.abort();
    if (ended.aborted) restore.value = undefined;
    else if (isCanceled && sent < file.size) restore.value = { state: 'canceled' };
    else restore.value = resultOf(request, isCanceled);
  });
  // Warn before the tab closes, because that would abort the restore.
  addEventListener('beforeunload', (event) => event.preventDefault(), { signal: finished.signal });
  ended.addEventListener('abort', cancel, { signal: finished.signal });
  request.open('POST', 'core/control/restore');
  const headers = { ...authorizationHeaders(), 'Content-Type': 'application/octet-stream' };
  for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
  showProgress();
  request.send(file);
}

function resultOf(request: XMLHttpRequest, isCanceled: boolean): Restore {
  const { status, responseText } = request;
  if (status === 200) {
    try {
      const { metadata } = JSON.parse(responseText) as { metadata: Restored };
      return { ...metadata, state: 'done' };
    } catch {
      // A proxy has responded, for example with its login page.
    }
  }
  return { state: 'failed', error: errorOf(request, isCanceled) };
}

function errorOf(request: XMLHttpRequest, isCanceled: boolean): ApiError {
  const { status } = request;
  if (status === 0) {
    return new ApiError(isCanceled ? 'You canceled the restore' : 'The connection was lost', 0);
  }
  const reason = request.getResponseHeader('X-Microcluster-Reason');
  return errorOfResponse(status, request.responseText, reason);
}
