/** Has the member restore a backup. */
import type { RestorePreviewReply, RestoreReply } from '@microcluster/nest/client';
import { ApiError, path, send } from '../../api/client.js';
import { refreshResources } from '../../api/resource.js';
import { upload } from '../../api/upload.js';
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

/** Sets {@link restore} as the request proceeds. Never rejects. */
export async function startRestore(source: BackupSource): Promise<void> {
  const { query, headers, body } = requestFor(source);
  const total = body?.size ?? 0;
  const [canceled, ended] = [new AbortController(), sessionEnded()];
  const signal = AbortSignal.any([canceled.signal, ended]);
  let sent = 0;
  const onProgress = (loaded: number): void => {
    sent = Math.max(sent, loaded);
    restore.value = { state: 'running', sent, total, cancel: () => canceled.abort() };
  };
  onProgress(0);
  try {
    const options = { body, headers, signal, onProgress };
    const reply = await upload<RestoreReply>(`core/control/restore${query}`, options);
    restore.value = { ...reply, state: 'done' };
  } catch (failure) {
    const error = signal.aborted
      ? new ApiError('You canceled the restore', 0)
      : (failure as ApiError);
    if (ended.aborted) restore.value = undefined;
    else if (signal.aborted && sent < total) restore.value = { state: 'canceled' };
    else restore.value = { state: 'failed', error };
  }
  refreshResources();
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
