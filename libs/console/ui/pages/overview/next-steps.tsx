/** Says how to get from one or two members to a cluster that survives a failure. */
import type { JSX } from 'preact';
import { useOverview } from '../../api/overview.js';
import { HAS_SETUP, PRODUCT_NAME } from '../../branding.js';
import { Panel } from '../../components/panel.js';
import { count } from '../../format.js';
import { href } from '../../shell/router.js';
import { AddMemberButton } from '../members/add-member.js';
import { membersToAdd } from './summary.js';

export function NextSteps(): JSX.Element | null {
  const overview = useOverview().data;
  const missing = overview === undefined ? 0 : membersToAdd(overview);
  if (missing === 0) return null;
  return (
    <Panel
      title="Next steps"
      description={`The cluster needs ${count(missing, 'more member')} to survive the failure of a machine.`}
      actions={<AddMemberButton />}
    >
      <ol class="next-steps">
        <li>Install {PRODUCT_NAME} on another machine.</li>
        <li>Choose “Add member”, enter that machine's name, and copy the join token.</li>
        <li>
          {HAS_SETUP
            ? "Open that machine's setup page, choose “Join a cluster”, and paste the token."
            : 'On that machine, run the command that the dialog shows, and paste the token.'}
        </li>
        {overview?.virtual_addresses.length === 0 && (
          <li>
            If clients need one address that survives a failure, set a virtual address on{' '}
            <a href={href('members')}>Members</a>.
          </li>
        )}
      </ol>
    </Panel>
  );
}
