import type { DownloadTicket } from '@microcluster/nest/client';
import { request } from './client.js';

/**
 * Has the browser save the response of a GET request. The page cannot observe the download.
 *
 * @param file with `''`, the member names the file
 * @throws ApiError if the member issues no ticket
 */
export async function startDownload(
  target: string,
  file: string,
  signal: AbortSignal,
): Promise<void> {
  const body = { path: `/${target}` };
  const { ticket } = await request<DownloadTicket>('POST', 'core/1.0/tickets', { body, signal });
  const href = `${target}${target.includes('?') ? '&' : '?'}ticket=${encodeURIComponent(ticket)}`;
  save(href, file);
}

/** Has the browser save what the page has created or received. */
export function saveBlob(blob: Blob, file: string): void {
  const href = URL.createObjectURL(blob);
  save(href, file);
  URL.revokeObjectURL(href);
}

function save(href: string, download: string): void {
  Object.assign(document.createElement('a'), { href, download }).click();
}
