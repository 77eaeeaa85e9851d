/** Uploads an update file, on the page Updates and on the setup page. */
import type { JSX } from 'preact';
import { messageOf } from '../../api/client.js';
import type { UploadOptions } from '../../api/upload.js';
import { Button } from '../../components/button.js';
import { Field, withValues } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { Progress } from '../../components/progress.js';
import { formatBytes } from '../../format.js';
import { sessionEnded, sessionState } from '../data/session-state.js';

/** As in the protocol, of which the console imports only types. */
const MAX_UPDATE_BYTES = 2 * 1024 ** 3;

interface Transfer {
  readonly sent: number;
  readonly total: number;
  readonly canceled: AbortController;
}

type Send = (options: UploadOptions) => Promise<void>;

/** The running upload. It continues while the user visits other pages. */
export const transfer = sessionState<Transfer | undefined>(undefined);
const refusal = sessionState<unknown>(undefined);

export function UploadForm(props: { readonly submit: string; readonly send: Send }): JSX.Element {
  const current = transfer.value;
  if (current !== undefined) return <TransferProgress {...current} />;
  return (
    <form class="stack" onSubmit={withValues((it) => sendFile(it.get('file') as File, props.send))}>
      <Field label="Update file" hint="Your vendor provides it. Its name ends with “.update”.">
        <input type="file" name="file" required onChange={() => (refusal.value = undefined)} />
      </Field>
      {refusal.value !== undefined && <Notice tone="critical">{messageOf(refusal.value)}</Notice>}
      <div class="actions">
        <Button type="submit" variant="primary">
          {props.submit}
        </Button>
      </div>
    </form>
  );
}

function TransferProgress({ sent, total, canceled }: Transfer): JSX.Element {
  if (sent >= total) return <Progress label="Verifying the file" fraction={undefined} />;
  const detail = `${formatBytes(sent)} of ${formatBytes(total)}`;
  return (
    <>
      <Progress label="Uploading" fraction={sent / total} detail={detail} />
      <div class="actions">
        <Button onClick={() => canceled.abort()}>Cancel</Button>
      </div>
    </>
  );
}

async function sendFile(body: File, send: Send): Promise<void> {
  if (body.size > MAX_UPDATE_BYTES) {
    refusal.value = `${body.name} is larger than ${formatBytes(MAX_UPDATE_BYTES)}, so it is not an update file`;
    return;
  }
  const canceled = new AbortController();
  const signal = AbortSignal.any([canceled.signal, sessionEnded()]);
  const onProgress = (sent: number): void => {
    transfer.value = { sent, total: body.size, canceled };
  };
  refusal.value = undefined;
  onProgress(0);
  try {
    await send({
      body,
      headers: { 'Content-Type': 'application/octet-stream' },
      signal,
      onProgress,
    });
  } catch (error) {
    if (!signal.aborted) refusal.value = error;
  } finally {
    transfer.value = undefined;
  }
}
