/** One modal dialog at a time. It lives outside the pages, so it stays open if its row disappears. */
import { signal } from '@preact/signals';
import { X } from 'lucide-preact';
import type { ComponentChildren, JSX, VNode } from 'preact';
import { useEffect, useId, useLayoutEffect, useRef } from 'preact/hooks';
import { Button } from './button.js';
import { withValues } from './field.js';
import { ErrorBoundary } from './panel.js';

const current = signal<{ readonly key: number; readonly dialog: VNode } | undefined>(undefined);
/** The dialogs that appear when the current one closes, oldest first. */
const waiting: VNode[] = [];
let lastKey = 0;

// A dialog belongs to the address at which it was opened. The browser keeps a page that it has left for Back.
addEventListener('popstate', closeDialog);
addEventListener('pagehide', closeAll);

/** Shows a component that renders a `<Dialog>`, in place of the one that is open. */
export function openDialog(dialog: VNode): void {
  current.value = { key: ++lastKey, dialog };
}

/** Returns a function that tells whether the dialog that is open now is still open. */
export function watchDialog(): () => boolean {
  const watched = current.peek();
  return () => current.peek() === watched;
}

/** Shows a dialog as soon as no other one is open. */
export function queueDialog(dialog: VNode): void {
  if (current.peek() === undefined) openDialog(dialog);
  else waiting.push(dialog);
}

export function closeDialog(): void {
  const next = waiting.shift();
  if (next === undefined) current.value = undefined;
  else openDialog(next);
}

function closeAll(): void {
  waiting.length = 0;
  closeDialog();
}

export function DialogHost(): JSX.Element {
  // Close the dialog with the session, because it may show a secret.
  useEffect(() => closeAll, []);
  return <ErrorBoundary key={current.value?.key}>{current.value?.dialog}</ErrorBoundary>;
}

export interface DialogProps {
  readonly title: string;
  readonly wide?: boolean;
  /** Disables the ways to close the dialog, except Back, because a change is in progress. */
  readonly busy?: boolean;
  /** The buttons. Default: one that closes the dialog. */
  readonly footer?: ComponentChildren;
  /** Called with the values of the named fields, if they are valid. */
  readonly onSubmit?: (values: FormData) => void;
  readonly children: ComponentChildren;
}

export function Dialog(props: DialogProps): JSX.Element {
  const { busy = false } = props;
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>('input:not([hidden]), select, textarea')?.focus();
    // Closing returns the focus to the button that opened the dialog.
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={element}
      class={props.wide === true ? 'wide' : undefined}
      aria-labelledby={id}
      closedby={busy ? 'none' : 'closerequest'}
      onCancel={(event) => {
        // A file input also sends this event if its selection stays the same.
        if (event.target !== event.currentTarget) return;
        event.preventDefault();
        if (!busy) closeDialog();
      }}
    >
      <form onSubmit={withValues((values) => !busy && props.onSubmit?.(values))}>
        <div class="dialog-header">
          <h2 id={id}>{props.title}</h2>
          <Button
            variant="quiet"
            small
            icon={X}
            label="Dismiss"
            disabled={busy}
            onClick={closeDialog}
          />
        </div>
        <div class="dialog-body">{props.children}</div>
        <div class="dialog-footer">
          {props.footer ?? <Button onClick={closeDialog}>Close</Button>}
        </div>
      </form>
    </dialog>
  );
}
