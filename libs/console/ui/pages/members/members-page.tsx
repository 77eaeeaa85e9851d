import type { JSX } from 'preact';
import { useOverview } from '../../api/overview.js';
import { can } from '../../api/session.js';
import { Page, Panel } from '../../components/panel.js';
import { Loaded } from '../../components/states.js';
import { AddMemberButton } from './add-member.js';
import { Availability } from './availability.js';
import { JoinTokens } from './join-tokens.js';
import { MemberTable } from './member-table.js';
import { RemovedMembers } from './removed-members.js';
import { UpgradeProgress } from './upgrade-progress.js';
import { VirtualAddress } from './virtual-address.js';
import './members.css';

export function MembersPage(): JSX.Element {
  const overview = useOverview();
  const releases = overview.data && <UpgradeProgress overview={overview.data} />;
  return (
    <Page title="Members" actions={<AddMemberButton />}>
      {overview.data?.upgrade && releases}
      <Panel title="Current members">
        <Loaded resource={overview}>{(data) => <MemberTable overview={data} />}</Loaded>
      </Panel>
      {!overview.data?.upgrade && releases}
      {can('members') && <RemovedMembers />}
      {overview.data?.initialized === true && <VirtualAddress />}
      <Availability />
      {can('members') && <JoinTokens />}
    </Page>
  );
}
