import type { JSX } from 'preact';
import { can } from '../../api/session.js';
import { HAS_USERS } from '../../branding.js';
import { Page } from '../../components/panel.js';
import { ApiTokens } from './api-tokens.js';
import { Sessions } from './sessions.js';
import { Users } from './users.js';

export function AccessPage(): JSX.Element {
  return (
    <Page title="Access">
      {HAS_USERS && can('credentials:users') && <Users />}
      {can('credentials') && <Sessions />}
      {can('credentials') && <ApiTokens />}
    </Page>
  );
}
