/** Has the member restore a backup. It uses XMLHttpRequest, because fetch reports no upload progress. */
import type { RestorePreviewReply, RestoreReply } from '@microcluster/nest/client';
import { ApiError, authorizationHeaders, errorOfResponse, path, send } from '../../api/client.js';
import { refreshResources } from '../../api/resource.js';
import type { BackupSource } from './backup-source.js';
import { sessionEnded, sessionState } from './session-state.js';

export type Restore =
  | {
      readonly state: 'running';
      readonly sent: number;
      readonly total: number;
      readonly cancel: () => void;
    }
  | ({ readonly state: 'done' } & RestoreReply)
  | { readonly state: 'failed'; readonly error: ApiError }
  | { readonly state: 'canceled' };

export const restore = sessionState<Restore | undefined>(undefined);

/** Has the member check the backup. @returns the tables and rows that a restore would drop */
export async function previewRestore(
  source: BackupSource,
  signal: AbortSignal,
): Promise<RestorePreviewReply> {
  const { query, headers, body } = requestFor(source);
  const init = { method: 'POST', headers, body, signal };
  const response = await send(`core/control/restore-preview${query}`, init);
  const { metadata } = (await response.json()) as { metadata: RestorePreviewReply };
  return metadata;
}

/** Sets {@link restore} as the request proceeds. The browser streams a file from the disk. */
export function startRestore(source: BackupSource): void {
  const { query, headers, body } = requestFor(source);
  const total = body?.size ?? 0;
  const request = new XMLHttpRequest();
  const finished = new AbortController();
  const ended = sessionEnded();
  const cancel = (): void => request.abort();
  let sent = 0;
  let isCanceled = false;
  const showProgress = (): void => {
    restore.value = { state: 'running', sent, total, cancel };
  };
  request.upload.addEventListener('progress', ({ loaded }) => {
    sent = Math.max(sent, loaded);
    showProgress();
  });
  request.addEventListener('abort', () => (isCanceled = true));
  request.addEventListener('loadend', () => {
    finished.abort();
    if (ended.aborted) restore.value = undefined;
    else if (isCanceled && sent < total) restore.value = { state: 'canceled' };
    else restore.value = resultOf(request, isCanceled);
    refreshResources();
  });
  // Warn before the tab closes, because that would abort the restore.
  addEventListener('beforeunload', (event) => event.preventDefault(), { signal: finished.signal });
  ended.addEventListener('abort', cancel, { signal: finished.signal });
  request.open('POST', `core/control/restore${query}`);
  for (const [name, value] of Object.entries({ ...authorizationHeaders(), ...headers })) {
    request.setRequestHeader(name, value);
  }
  showProgress();
  request.send(body);
}

function requestFor(source: BackupSource) {
  const headers: Record<string, string> = {};
  if (source.fileKey !== undefined) headers['X-Microcluster-Backup-Key'] = source.fileKey;
  if ('location' in source) {
    return { query: path`?location=${source.location}`, headers, body: null };
  }
  headers['Content-Type'] = 'application/octet-stream';
  return { query: '', headers, body: source.file };
}

function resultOf(request: XMLHttpRequest, isCanceled: boolean): Restore {
  const { status, responseText } = request;
  if (status === 200) {
    try {
      const { metadata } = JSON.parse(responseText) as { metadata: RestoreReply };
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
