/** Asks for a name and a password, or redeems the code of a login link. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { messageOf } from '../api/client.js';
import { logIn, logoutNotice, session, sessionCheck } from '../api/session.js';
import { HAS_USERS, PRODUCT_NAME, withCommandName } from '../branding.js';
import { Button } from '../components/button.js';
import { Command } from '../components/command.js';
import { Field, TextInput, withValues } from '../components/field.js';
import { Notice } from '../components/notice.js';
import { Loaded } from '../components/states.js';
import { microctl } from '../format.js';
import { Brand } from './brand.js';
import { loginCode } from './router.js';
import { StartNotice } from './start-notice.js';

const OTHER_WAY = HAS_USERS ? 'Back to the login' : 'Enter another code';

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
  const wantsCode = useSignal(!HAS_USERS);
  const linkCode = loginCode.value;
  const asksPassword = linkCode === undefined && !wantsCode.value;
  const submit = async (values: FormData): Promise<void> => {
    if (isRunning.value) return;
    isRunning.value = true;
    error.value = undefined;
    try {
      const entered = (name: string): string => String(values.get(name));
      await logIn(
        asksPassword
          ? { name: entered('username'), password: entered('password') }
          : (linkCode ?? { code: entered('code') }),
      );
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
    <form class="stack padded" method="post" onSubmit={withValues(submit)}>
      <StartNotice />
      {linkCode === undefined ? (
        <>
          {logoutNotice.value !== undefined && <Notice>{logoutNotice.value}</Notice>}
          {asksPassword ? <PasswordFields /> : <CodeField />}
        </>
      ) : (
        <p class="muted">
          {linkCode.code.startsWith('mchandover_')
            ? 'Confirm to continue your session on this member.'
            : 'You have opened a login link. It works only once.'}
        </p>
      )}
      {error.value !== undefined && <Notice tone="critical">{error.value}</Notice>}
      <Button type="submit" variant="primary" busy={isRunning.value}>
        Log in
      </Button>
      {linkCode !== undefined && (session.value !== undefined || error.value !== undefined) && (
        <Button onClick={dropLink}>
          {session.value === undefined ? OTHER_WAY : `Continue as ${session.value.name}`}
        </Button>
      )}
      {asksPassword && (
        <p class="muted">
          If you have no user yet, have forgotten your password, or the cluster has no quorum, run{' '}
          <code class="nowrap">{withCommandName('microctl console')}</code> on a member to get a
          login link.
        </p>
      )}
      {HAS_USERS && linkCode === undefined && (
        <Button
          onClick={() => {
            wantsCode.value = !wantsCode.value;
            error.value = undefined;
          }}
        >
          {asksPassword ? 'Use a login link' : 'Use a password'}
        </Button>
      )}
    </form>
  );
}

function PasswordFields(): JSX.Element {
  return (
    <>
      <Field label="Name">
        <TextInput name="username" required autocomplete="username" spellcheck={false} />
      </Field>
      <Field label="Password">
        <input type="password" name="password" required autocomplete="current-password" />
      </Field>
    </>
  );
}

function CodeField(): JSX.Element {
  return (
    <>
      <Command label="Get a login link on any member" text={microctl('console')} />
      <Field label="Login code" hint="Open the link, or paste it here.">
        <TextInput name="code" required spellcheck={false} />
      </Field>
    </>
  );
}
