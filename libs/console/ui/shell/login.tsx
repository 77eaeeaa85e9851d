/** Redeems the code of a login link, or a pasted one. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { messageOf } from '../api/client.js';
import { logIn, logoutNotice, session, sessionCheck } from '../api/session.js';
import { PRODUCT_NAME } from '../branding.js';
import { Button } from '../components/button.js';
import { Command } from '../components/command.js';
import { Field } from '../components/field.js';
import { Notice } from '../components/notice.js';
import { Loaded } from '../components/states.js';
import { microctl } from '../format.js';
import { Brand } from './brand.js';
import { loginCode } from './router.js';

export function Login(): JSX.Element {
  useEffect(() => {
    document.title = `Log in · ${PRODUCT_NAME}`;
  }, []);
  return (
    <main class="login">
      <Brand />
      <div class="panel">
        <h1>Log in</h1>
        <Loaded resource={sessionCheck}>{() => <LoginForm />}</Loaded>
      </div>
    </main>
  );
}

function LoginForm(): JSX.Element {
  const isRunning = useSignal(false);
  const error = useSignal<string | undefined>(undefined);
  const linkCode = loginCode.value;
  const submit = async (form: HTMLFormElement): Promise<void> => {
    isRunning.value = true;
    error.value = undefined;
    try {
      await logIn(linkCode ?? String(new FormData(form).get('code')));
      loginCode.value = undefined;
    } catch (failure) {
      error.value = messageOf(failure);
    } finally {
      isRunning.value = false;
    }
  };
  const dropLink = (): void => {
    loginCode.value = undefined;
    error.value = undefined;
  };
  return (
    <form
      class="stack padded"
      onSubmit={(event) => {
        event.preventDefault();
        if (!isRunning.value) void submit(event.currentTarget);
      }}
    >
      {linkCode === undefined ? (
        <CodeField />
      ) : (
        <p class="muted">You have opened a login link. It works only once.</p>
      )}
      {error.value !== undefined && <Notice tone="critical">{error.value}</Notice>}
      <Button type="submit" variant="primary" busy={isRunning.value}>
        Log in
      </Button>
      {linkCode !== undefined && (session.value !== undefined || error.value !== undefined) && (
        <Button onClick={dropLink}>
          {session.value === undefined ? 'Enter another code' : `Continue as ${session.value.name}`}
        </Button>
      )}
    </form>
  );
}

function CodeField(): JSX.Element {
  return (
    <>
      {logoutNotice.value !== undefined && <Notice>{logoutNotice.value}</Notice>}
      <Command label="Get a login link on any member" text={microctl('console')} />
      <Field label="Login code" hint="Open the link, or paste it here.">
        <input name="code" required autocomplete="off" autocapitalize="off" spellcheck={false} />
      </Field>
    </>
  );
}
