/** Confirms a change, runs it once, and reports the outcome. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX, VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { ApiError, messageOf } from '../api/client.js';
import { refreshResources } from '../api/resource.js';
import { can, isDisconnected, session } from '../api/session.js';
import { Button, type ButtonProps } from './button.js';
import { Advice, Command } from './command.js';
import { closeDialog, Dialog, openDialog, queueDialog, watchDialog } from './dialog.js';
import { FieldErrorContext } from './field.js';
import { Notice } from './notice.js';
import { showToast } from './toast.js';

/** Stands for a change that is still waiting for a member that does not respond. Its request stays open. */
export const NO_RESPONSE = new ApiError('The member does not respond', 0);

export interface ActionDialogProps {
  readonly title: string;
  /** The text of the button that runs the action. */
  readonly confirm: string;
  readonly danger?: boolean;
  /** Disables that button. */
  readonly disabled?: boolean;
  /** The text of the button that closes the dialog. Default: `Cancel`. */
  readonly dismiss?: string | undefined;
  /** The equivalent command. */
  readonly command: string | undefined;
  /** The names of the `<Field>`s that show their own errors. Any other error appears below the form. */
  readonly fieldNames?: readonly string[];
  /** Receives the values of the named fields. Returns a sentence for a toast, or the dialog to show next. */
  readonly run: (values: FormData) => Promise<string | VNode>;
  /** The explanation and the fields. */
  readonly children?: ComponentChildren;
}

export function ActionDialog(props: ActionDialogProps): JSX.Element {
  const { isRunning, error, run } = useAction(props);
  const apiError = error instanceof ApiError ? error : undefined;
  const isUnknown = isOutcomeUnknown(error);
  const isInField = props.fieldNames?.some((name) => name === apiError?.field) === true;
  const footer = (
    <>
      <Button disabled={isRunning} onClick={closeDialog}>
        {props.dismiss ?? 'Cancel'}
      </Button>
      <Button
        type="submit"
        variant={props.danger === true ? 'danger' : 'primary'}
        busy={isRunning}
        disabled={props.disabled === true}
      >
        {props.confirm}
      </Button>
    </>
  );
  return (
    <Dialog
      title={props.title}
      busy={isRunning}
      {...(!isUnknown && { footer, onSubmit: (values: FormData) => void run(values) })}
    >
      <FieldErrorContext.Provider value={isInField ? apiError : undefined}>
        {props.children}
      </FieldErrorContext.Provider>
      {props.command !== undefined && <Command text={props.command} />}
      {error !== undefined && !isInField && (
        <div ref={scrollIntoView}>
          <ActionError error={error} />
        </div>
      )}
    </Dialog>
  );
}

/** The dialog can close while its action runs: by Back, or because the member does not respond. The outcome then follows. */
function useAction({ title, run: change }: ActionDialogProps) {
  const isPending = useSignal(false);
  const failure = useSignal<unknown>(undefined);
  // A dialog can replace its form and stay open, so only the form knows whether it can show an error.
  const form = useRef<'shown' | 'gone' | 'gone-as-unknown'>('shown');
  useLayoutEffect(() => {
    const isOpen = watchDialog();
    return () => {
      form.current = isDisconnected.peek() ? 'gone-as-unknown' : 'gone';
      const looksCanceled = isPending.peek() && form.current === 'gone' && !isOpen();
      if (looksCanceled) showToast(`“${title}” is still running.`);
    };
  }, []);
  const run = async (values: FormData): Promise<void> => {
    const isOpen = watchDialog();
    const sessionId = session.peek()?.id;
    // A result may contain a secret, which the next user must not see.
    const isSameSession = (): boolean => session.peek()?.id === sessionId;
    isPending.value = true;
    failure.value = undefined;
    try {
      const result = await change(values);
      if (typeof result === 'string') {
        if (isOpen()) closeDialog();
        showToast(result);
      } else if (isOpen()) openDialog(result);
      else if (isSameSession()) queueDialog(result);
    } catch (error) {
      failure.value = error;
      const isReported =
        form.current === 'shown' || (form.current === 'gone-as-unknown' && isOutcomeUnknown(error));
      if (isReported || !isSameSession()) return;
      queueDialog(
        <Dialog title={title}>
          <ActionError error={error} />
        </Dialog>,
      );
    } finally {
      isPending.value = false;
      refreshResources();
    }
  };
  const isSilent = isPending.value && isDisconnected.value;
  return {
    isRunning: isPending.value && !isSilent,
    error: isSilent ? NO_RESPONSE : failure.value,
    run,
  };
}

function isOutcomeUnknown(error: unknown): boolean {
  return error instanceof ApiError && error.isOutcomeUnknown;
}

/** A long form can push its error below the visible part of the dialog. */
function scrollIntoView(element: HTMLElement | null): void {
  queueMicrotask(() => element?.scrollIntoView({ block: 'nearest' }));
}

/** The error of a change. It says so if the change may have taken effect. */
export function ActionError(props: {
  readonly error: unknown;
  /** What may have happened if the outcome is unknown. */
  readonly effect?: string;
}): JSX.Element {
  const { error, effect = 'The change may have taken effect.' } = props;
  return (
    <Notice tone="critical">
      {isOutcomeUnknown(error) && (
        <p>
          <strong>The outcome is unknown.</strong> {effect} Check the current state before you
          repeat it.
        </p>
      )}
      <p>
        <Advice text={messageOf(error)} />
      </p>
    </Notice>
  );
}

/** A button that opens an action's dialog. It is hidden from users who lack the scope. */
export function ActionButton({
  scope,
  dialog,
  ...button
}: Omit<ButtonProps, 'onClick'> & {
  /** Omit it if the server has already checked the scope. */
  readonly scope?: string;
  readonly dialog: VNode;
}): JSX.Element | null {
  if (scope !== undefined && !can(scope)) return null;
  return (
    <Button
      {...button}
      disabled={button.disabled === true || isDisconnected.value}
      onClick={() => openDialog(dialog)}
    />
  );
}
