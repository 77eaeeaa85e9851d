/** Shows the setup page, the login page or the console. */
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { session, watchSession } from '../api/session.js';
import { isSubmitting, resetLink, setup, setupCode } from '../api/setup.js';
import { HAS_SETUP } from '../branding.js';
import { Notice } from '../components/notice.js';
import { SetupPage } from '../pages/setup/setup-page.js';
import { Layout } from './layout.js';
import { Login } from './login.js';
import { loginCode } from './router.js';
import './shell.css';

export function App(): JSX.Element {
  useEffect(watchSession, []);
  const current = session.value;
  if (loginCode.value !== undefined) return <Login />;
  if (current === undefined)
    return HAS_SETUP ? (
      <>
        <ResetLink />
        <SetupOrLogin />
      </>
    ) : (
      <Login />
    );
  // The key discards everything that was loaded for another user.
  return <Layout key={`${current.id} ${current.name}`} session={current} />;
}

/** The page's address may have ended with the cluster: a virtual address, or a name of an installed certificate. */
function ResetLink(): JSX.Element | null {
  const link = resetLink.current.value;
  if (link === undefined || link !== setupCode.current.value) return null;
  return (
    <section aria-label="New setup link" class="reset-link">
      <Notice>
        Keep this link until the machine is in a cluster again. Open it if this page does not
        continue: <a href={link}>{link}</a>
      </Notice>
    </section>
  );
}

/** It keeps asking the machine, which may be removed from its cluster, or may join one in another tab. */
function SetupOrLogin(): JSX.Element | null {
  useEffect(() => {
    const stop = setup.start();
    return () => {
      stop();
      setupCode.set(undefined);
      resetLink.set(undefined);
      setup.set('closed');
    };
  }, []);
  const { data, error } = setup;
  if (data === undefined) return error === undefined ? null : <Login />;
  return data === 'closed' && !isSubmitting.value ? <Login /> : <SetupPage />;
}
