import type { LeaderReply, Overview, OverviewMember } from '@microcluster/nest/client';
import { Crown, RotateCcw, Server, Trash2 } from 'lucide-preact';
import type { JSX } from 'preact';
import { request } from '../../api/client.js';
import { can, session } from '../../api/session.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Badge } from '../../components/badge.js';
import { Empty } from '../../components/states.js';
import { Missing, Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { capitalize, count, formatBytes, microctl } from '../../format.js';
import { roleName, StatusBadge } from '../overview/headline.js';
import { AddMemberDialog } from './add-member.js';
import { RemoveMemberDialog } from './remove-member.js';
import { ResetMemberDialog } from './reset-member.js';

export function MemberTable({ overview }: { readonly overview: Overview }): JSX.Element {
  const { leader, members } = overview;
  const columns: Column<OverviewMember>[] = [
    {
      title: 'Name',
      render: ({ name, address }) => (
        <>
          <strong>{name}</strong> <small>{address}</small>
        </>
      ),
    },
    {
      title: 'Status',
      render: (member) => (
        <>
          <StatusBadge member={member} overview={overview} />{' '}
          {member.detail !== '' && <small class="member-detail">{capitalize(member.detail)}</small>}
        </>
      ),
    },
    {
      title: 'Role',
      render: ({ name, role, witness }) => (
        <>
          {name === leader ? <Badge tone="info">Leader</Badge> : roleName(role)}
          {witness === true && (
            <>
              {' '}
              <small>Witness</small>
            </>
          )}
        </>
      ),
    },
    { title: 'Version', render: (member) => <Versions member={member} /> },
    { title: 'Heartbeat', render: (member) => <OptionalTime value={member.last_heartbeat} /> },
    { title: 'Disk', render: ({ disk }) => (disk === null ? <Missing /> : <Disk {...disk} />) },
    {
      title: 'Certificate expiry',
      // RFC 5280 reserves the year 9999 for a certificate that does not expire.
      render: ({ certificate_expires_at: expiry }) =>
        expiry?.startsWith('9999') ? 'Never' : <OptionalTime value={expiry} />,
    },
  ];
  if (can('leader') || can('members')) {
    columns.push({
      title: 'Actions',
      kind: 'actions',
      render: (member) => <Actions member={member} overview={overview} />,
    });
  }
  return (
    <Table
      label="Members"
      columns={columns}
      rows={members}
      rowKey={({ name }) => name}
      empty={
        <Empty icon={Server} title="No members">
          This machine has not bootstrapped or joined a cluster.
        </Empty>
      }
    />
  );
}

function Versions({ member }: { readonly member: OverviewMember }): JSX.Element {
  const { version, schema_version: schema, engine } = member;
  return (
    <>
      {version ?? <Missing />}{' '}
      {schema !== null && <span class="muted nowrap">({count(schema, 'migration')})</span>}{' '}
      <small>{engine}</small>
    </>
  );
}

function OptionalTime({ value }: { readonly value: string | null }): JSX.Element {
  return value === null ? <Missing /> : <Time value={value} />;
}

function Disk({ free, total }: { readonly free: number; readonly total: number }): JSX.Element {
  const used = total === 0 ? 0 : 1 - free / total;
  return (
    <div class="disk" title={`${formatBytes(free)} of ${formatBytes(total)} free`}>
      <span class="nowrap">{formatBytes(free)} free</span>
      <div class={used > 0.9 ? 'bar warning' : 'bar'}>
        <i style={{ width: `${Math.round(used * 100)}%` }} />
      </div>
    </div>
  );
}

function Actions(props: {
  readonly member: OverviewMember;
  readonly overview: Overview;
}): JSX.Element {
  const { name, role, status, witness } = props.member;
  const { leader, members } = props.overview;
  const canLead = role === 'voter' && status === 'online' && witness !== true;
  return (
    <>
      {canLead && leader !== null && name !== leader && (
        <ActionButton
          small
          icon={Crown}
          label={`Transfer leadership to ${name}`}
          scope="leader"
          dialog={<TransferDialog name={name} />}
        />
      )}
      {members.length > 1 && (
        <ActionButton
          small
          icon={Trash2}
          label={`Remove ${name}`}
          scope="members"
          dialog={<RemoveMemberDialog name={name} replacement={<AddMemberDialog name={name} />} />}
        />
      )}
      {members.length === 1 && session.value?.granted.includes('admin') && (
        <ActionButton
          small
          icon={RotateCcw}
          label={`Reset ${name}`}
          dialog={<ResetMemberDialog name={name} />}
        >
          Reset
        </ActionButton>
      )}
    </>
  );
}

function TransferDialog({ name }: { readonly name: string }): JSX.Element {
  return (
    <ActionDialog
      title={`Transfer leadership to ${name}`}
      confirm="Transfer leadership"
      command={microctl('cluster', 'transfer-leadership', name)}
      run={async () => {
        const body = { member: name };
        const { leader } = await request<LeaderReply>('POST', 'core/1.0/leader', { body });
        return `${leader} is now the leader.`;
      }}
    >
      <p>
        Writes pause for a moment, and transactions that are open at that moment can fail. No
        committed data is lost.
      </p>
    </ActionDialog>
  );
}
