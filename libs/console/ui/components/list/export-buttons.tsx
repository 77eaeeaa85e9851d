/** Saves all matching rows of a list as a file. */
import { useSignal } from '@preact/signals';
import { Download } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { ApiError, messageOf, send } from '../../api/client.js';
import { saveBlob } from '../../api/download.js';
import { Button } from '../button.js';
import { Notice } from '../notice.js';

const TIMEOUT_MS = 60 * 60_000;
const FORMATS = ['csv', 'json'];

export function ExportButtons(props: {
  readonly path: string;
  readonly query: URLSearchParams;
  readonly fileName: string;
}): JSX.Element {
  const running = useSignal<string | undefined>(undefined);
  const error = useSignal<unknown>(undefined);
  const canceled = useRef(new AbortController());
  useEffect(() => () => canceled.current.abort(), []);
  const save = async (format: string): Promise<void> => {
    const query = new URLSearchParams(props.query);
    query.set('format', format);
    canceled.current = new AbortController();
    const signal = AbortSignal.any([canceled.current.signal, AbortSignal.timeout(TIMEOUT_MS)]);
    running.value = format;
    error.value = undefined;
    try {
      // Save only a complete response. The browser keeps a large blob on disk.
      const response = await send(`${props.path}?${query}`, { signal });
      saveBlob(await response.blob(), `${props.fileName}.${format}`);
    } catch (failure) {
      if (canceled.current.signal.aborted) return;
      error.value =
        failure instanceof ApiError ? failure : 'The download was interrupted. Try again';
    } finally {
      running.value = undefined;
    }
  };
  return (
    <>
      <div class="actions exports">
        {FORMATS.map((format) => (
          <Button
            key={format}
            small
            icon={Download}
            label={`Export as ${format.toUpperCase()}`}
            busy={running.value === format}
            disabled={running.value !== undefined && running.value !== format}
            onClick={() => void save(format)}
          >
            {format.toUpperCase()}
          </Button>
        ))}
        {running.value !== undefined && (
          <Button small onClick={() => canceled.current.abort()}>
            Cancel export
          </Button>
        )}
      </div>
      {error.value !== undefined && (
        <Notice tone="critical">
          <strong>No file was saved.</strong> {messageOf(error.value)}
        </Notice>
      )}
    </>
  );
}
