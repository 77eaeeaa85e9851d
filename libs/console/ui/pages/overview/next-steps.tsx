/** Says how to get to a cluster that survives the failure of a machine, and the loss of all. */
import type { Overview, Problem } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { useOverview } from '../../api/overview.js';
import { HAS_SETUP, PRODUCT_NAME } from '../../branding.js';
import { Panel } from '../../components/panel.js';
import { count } from '../../format.js';
import { href } from '../../shell/router.js';
import { AddMemberButton } from '../members/add-member.js';
import { ProblemActions } from './problem-actions.js';
import { membersToAdd } from './summary.js';

/** Whether a finding says that no backup leaves the machines. */
export function isOffsiteBackupStep({ check }: Problem): boolean {
  return check === 'offsite-backup';
}

export function NextSteps(): JSX.Element | null {
  const overview = useOverview().data;
  if (overview === undefined) return null;
  const missing = membersToAdd(overview);
  const backupStep = overview.problems.find(isOffsiteBackupStep);
  if (missing === 0 && backupStep === undefined) return null;
  return (
    <Panel
      title="Next steps"
      {...(missing > 0 && {
        description: `The cluster needs ${count(missing, 'more member')} to survive the failure of a machine.`,
        actions: <AddMemberButton />,
      })}
    >
      <ol class="next-steps">
        {missing > 0 && <MemberSteps overview={overview} />}
        {backupStep && (
          <li>
            No backup has left the cluster’s machines yet. To survive the loss of all of them, set
            an S3 destination. <ProblemActions problem={backupStep} />
          </li>
        )}
      </ol>
    </Panel>
  );
}

function MemberSteps({ overview }: { readonly overview: Overview }): JSX.Element {
  return (
    <>
      <li>Install {PRODUCT_NAME} on another machine.</li>
      <li>Choose “Add member”, enter that machine's name, and copy the join token.</li>
      <li>
        {HAS_SETUP
          ? "Open that machine's setup page, choose “Join a cluster”, and paste the token."
          : 'On that machine, run the command that the dialog shows, and paste the token.'}
      </li>
      {overview.virtual_addresses.length === 0 && (
        <li>
          If clients need one address that survives a failure, set a virtual address on{' '}
          <a href={href('members')}>Members</a>.
        </li>
      )}
    </>
  );
}
