/** Shows the login page or the console. */
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { session, watchSession } from '../api/session.js';
import { Layout } from './layout.js';
import { Login } from './login.js';
import { loginCode } from './router.js';
import './shell.css';

export function App(): JSX.Element {
  useEffect(watchSession, []);
  const current = session.value;
  if (current === undefined || loginCode.value !== undefined) return <Login />;
  // The key discards everything that was loaded for another user.
  return <Layout key={`${current.id} ${current.name}`} session={current} />;
}
