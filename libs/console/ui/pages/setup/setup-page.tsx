/** Asks for the setup code, and then shows the forms or the progress of the setup. */
import type { SetupStatus } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { messageOf } from '../../api/client.js';
import {
  cancelSetup,
  codeError,
  enterCode,
  isSubmitting,
  setup,
  updateProgress,
} from '../../api/setup.js';
import { PRODUCT_NAME, withCommandName } from '../../branding.js';
import { Button } from '../../components/button.js';
import { Field, FieldErrorContext, TextInput, withValues } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { Progress } from '../../components/progress.js';
import { Brand } from '../../shell/brand.js';
import { SetupForm } from './setup-form.js';

export function SetupPage(): JSX.Element {
  useEffect(() => {
    document.title = `Setup · ${PRODUCT_NAME}`;
  }, []);
  const { data, error } = setup;
  const status = typeof data === 'object' ? data : undefined;
  const isUpdating = updateProgress() !== undefined;
  const isBusy =
    isUpdating ||
    isSubmitting.value ||
    status?.stage === 'running' ||
    status?.stage === 'restarting';
  return (
    <main class="login setup">
      <Brand />
      <div class="panel">
        <h1>Set up this machine</h1>
        {error !== undefined && (
          <div class="padded">
            <Notice tone={isUpdating ? 'info' : 'warning'}>
              {isUpdating ? 'The daemon is restarting.' : messageOf(error)} This page keeps trying.
              If the machine has a new certificate, reload the page to accept it.
            </Notice>
          </div>
        )}
        {data === 'needs-code' && !isBusy && <CodeForm />}
        {isBusy && <Activity status={status} />}
        {status !== undefined && <SetupForm status={status} isHidden={isBusy} />}
      </div>
    </main>
  );
}

function CodeForm(): JSX.Element {
  return (
    <form class="stack padded" onSubmit={withValues((it) => enterCode(String(it.get('code'))))}>
      <p>This machine is not in a cluster yet. Its setup code shows that it is yours.</p>
      <FieldErrorContext.Provider value={codeError.value}>
        <Field
          label="Setup code"
          name="code"
          hint={
            <>
              The code is on the machine's label, or in the link that the installation has printed.
              To print the link again, run{' '}
              <code class="nowrap">{withCommandName('microctl console')}</code> on the machine.
            </>
          }
        >
          <TextInput name="code" required autocapitalize="characters" spellcheck={false} />
        </Field>
      </FieldErrorContext.Provider>
      <Button type="submit" variant="primary">
        Continue
      </Button>
    </form>
  );
}

function Activity({ status }: { readonly status: SetupStatus | undefined }): JSX.Element {
  const isCanceling = useSignal(false);
  const isRestarting = status?.stage === 'restarting';
  const cancel = (): void => {
    isCanceling.value = true;
    // If the request fails, the page already says that the machine does not respond.
    cancelSetup().catch(() => (isCanceling.value = false));
  };
  const label =
    updateProgress() ??
    status?.activity ??
    (isRestarting ? 'Restarting after the removal' : 'Please wait');
  return (
    <div class="stack padded">
      <div role="status">
        <Progress label={label} fraction={undefined} />
      </div>
      <p class="muted">The machine continues if you reload or close this page.</p>
      {status?.stage === 'running' && (
        <Button busy={isCanceling.value} onClick={cancel}>
          Cancel
        </Button>
      )}
    </div>
  );
}
