/** The state of the cluster in large type, and the members' tiles. */
import type { Overview, OverviewMember } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { isDisconnected } from '../../api/session.js';
import { Badge } from '../../components/badge.js';
import { Command } from '../../components/command.js';
import { TONE_ICONS } from '../../components/notice.js';
import { capitalize, count, microctl } from '../../format.js';
import { href } from '../../shell/router.js';
import { membersWithTiles } from './notable-members.js';
import {
  describeMember,
  describeOnlyCopy,
  failuresTolerated,
  isForming,
  summarize,
} from './summary.js';

export function Headline({ overview }: { readonly overview: Overview }): JSX.Element {
  const { initialized, leader, members, quorum } = overview;
  const summary = summarize(overview);
  const onlyCopy = describeOnlyCopy(overview);
  const shown = membersWithTiles(overview);
  const tone = isDisconnected.value ? 'neutral' : summary.tone;
  const Icon = TONE_ICONS[tone];
  return (
    <>
      <div class={`headline ${tone}`}>
        <Icon size={52} strokeWidth={1.75} aria-hidden />
        <div>
          {isDisconnected.value && <p>Last known state</p>}
          <p class="headline-text" role="status">
            <span>{summary.state}</span> <span>{summary.outlook}</span>
          </p>
          {onlyCopy !== undefined && <p>{onlyCopy}</p>}
          {initialized && (
            <dl>
              <Fact label="Leader" value={leader ?? 'Unknown'} />
              <Fact
                label="Voters reachable"
                value={`${quorum.voters_online} of ${quorum.voters}`}
              />
              <Fact label="Needed for a quorum" value={quorum.needed} />
              {quorum.has_quorum && (
                <Fact label="Failures tolerated" value={failuresTolerated(overview)} />
              )}
              {overview.virtual_addresses.map(({ address, holders }) => (
                <Fact
                  key={address}
                  label="Virtual address"
                  value={`${address} on ${holders.join(' and ') || 'no member'}`}
                />
              ))}
            </dl>
          )}
        </div>
      </div>
      {initialized ? (
        <ul class="tiles" aria-label="Members">
          {shown.map((member) => (
            <Tile key={member.name} member={member} overview={overview} />
          ))}
          {shown.length < members.length && (
            <li>
              <a href={href('members')}>{count(members.length - shown.length, 'more spare')}</a>
              <p class="muted">Online</p>
            </li>
          )}
        </ul>
      ) : (
        !isForming(overview) && (
          <div class="padded">
            <Command
              label="Bootstrap a cluster on this machine"
              text={microctl('init', overview.member, 'IP:PORT', '--bootstrap')}
            />
          </div>
        )
      )}
    </>
  );
}

function Fact(props: { readonly label: string; readonly value: string | number }): JSX.Element {
  return (
    <div>
      <dt>{props.label}</dt> <dd>{props.value}</dd>
    </div>
  );
}

interface MemberProps {
  readonly member: OverviewMember;
  readonly overview: Overview;
}

export function StatusBadge({ member, overview }: MemberProps): JSX.Element {
  const { tone, text } = describeMember(overview, member);
  return <Badge tone={tone}>{text}</Badge>;
}

function Tile(props: MemberProps): JSX.Element {
  const { name, address, role, witness, lag, running_hooks: hooks, detail } = props.member;
  return (
    <li>
      <div>
        <strong>{name}</strong> <StatusBadge {...props} />
      </div>
      <p class="muted">
        {name === props.overview.leader ? <b>Leader</b> : roleName(role)} ·{' '}
        {witness === true && 'Witness · '}
        {address}
      </p>
      {(lag ?? hooks) && <p class="muted">{detail}</p>}
    </li>
  );
}

export function roleName(role: string): string {
  return role === 'PENDING' ? 'Joining' : capitalize(role || 'unknown role');
}
