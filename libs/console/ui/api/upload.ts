/** Sends a file with XMLHttpRequest, because fetch reports no upload progress. The browser streams it from the disk. */
import { ApiError, authorizationHeaders, errorOfResponse } from './client.js';

export interface UploadOptions {
  readonly body: Blob | null;
  readonly headers: Readonly<Record<string, string>>;
  /** There is no timeout, so let the user abort it. */
  readonly signal: AbortSignal;
  readonly onProgress: (sentBytes: number) => void;
}

/** Posts `body`, and returns the metadata of the response. @throws ApiError, with the status 0 after an abort */
export async function upload<T>(target: string, options: UploadOptions): Promise<T> {
  const request = new XMLHttpRequest();
  const finished = new AbortController();
  const untilFinished = { signal: finished.signal };
  request.upload.addEventListener('progress', ({ loaded }) => options.onProgress(loaded));
  // Warn before the tab closes, because that would abort the request.
  addEventListener('beforeunload', (event) => event.preventDefault(), untilFinished);
  options.signal.addEventListener('abort', () => request.abort(), untilFinished);
  try {
    request.open('POST', target);
    for (const [name, value] of Object.entries({ ...authorizationHeaders(), ...options.headers })) {
      request.setRequestHeader(name, value);
    }
    await new Promise((resolve) => {
      request.addEventListener('loadend', resolve);
      request.send(options.body);
    });
  } finally {
    finished.abort();
  }
  const { status, responseText } = request;
  if (status === 0) throw new ApiError('The connection was lost', 0);
  if (status === 200) {
    try {
      return (JSON.parse(responseText) as { metadata: T }).metadata;
    } catch {
      // A proxy has responded, for example with its login page.
    }
  }
  throw errorOfResponse(status, responseText, request.getResponseHeader('X-Microcluster-Reason'));
}
