import type { JSX } from 'preact';
import { Page } from '../../components/panel.js';
import { ApiTokens } from './api-tokens.js';
import { Sessions } from './sessions.js';

export function AccessPage(): JSX.Element {
  return (
    <Page title="Access">
      <Sessions />
      <ApiTokens />
    </Page>
  );
}
