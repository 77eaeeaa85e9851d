/** The state of the cluster in large type, and one tile per member. */
import type { Overview, OverviewMember } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { isDisconnected } from '../../api/session.js';
import { Badge } from '../../components/badge.js';
import { Command } from '../../components/command.js';
import { TONE_ICONS } from '../../components/notice.js';
import { capitalize, microctl } from '../../format.js';
import { STATUS_TONES, summarize } from './summary.js';

export function Headline({ overview }: { readonly overview: Overview }): JSX.Element {
  const { initialized, leader, members, quorum } = overview;
  const summary = summarize(overview);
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
          {initialized && (
            <dl>
              <Fact label="Leader" value={leader ?? 'None'} />
              <Fact label="Voters online" value={`${quorum.voters_online} of ${quorum.voters}`} />
              <Fact label="Needed for a quorum" value={quorum.needed} />
              <Fact label="Failures tolerated" value={quorum.tolerated} />
            </dl>
          )}
        </div>
      </div>
      {initialized ? (
        <ul class="tiles" aria-label="Members">
          {members.map((member) => (
            <Tile key={member.name} member={member} isLeader={member.name === leader} />
          ))}
        </ul>
      ) : (
        <div class="padded">
          <Command
            label="Bootstrap a cluster on this machine"
            text={microctl('init', overview.member, 'IP:PORT', '--bootstrap')}
          />
        </div>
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

function Tile(props: { readonly member: OverviewMember; readonly isLeader: boolean }): JSX.Element {
  const { name, address, role, status } = props.member;
  return (
    <li>
      <div>
        <strong>{name}</strong> <Badge tone={STATUS_TONES[status]}>{capitalize(status)}</Badge>
      </div>
      <p class="muted">
        {props.isLeader ? <b>Leader</b> : roleName(role)} · {address}
      </p>
    </li>
  );
}

export function roleName(role: string): string {
  return role === 'PENDING' ? 'Joining' : capitalize(role || 'unknown role');
}
