import type { Overview, OverviewUpgrade } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { Badge, type Tone } from '../../components/badge.js';
import { Details } from '../../components/details.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { count } from '../../format.js';
import { href } from '../../shell/router.js';

type Member = OverviewUpgrade['members'][number];

/** The members' releases, and the progress of an upgrade if there is one. */
export function UpgradeProgress({ overview }: { readonly overview: Overview }): JSX.Element | null {
  const { upgrade, releases } = overview;
  if (!upgrade && !releases) return null;
  const members = upgrade?.members ?? [];
  const done = members.filter(({ upgraded }) => upgraded).length;
  const hasFailed = members.some(({ activity }) => activity === 'failed');
  const title = hasFailed ? 'Upgrade failed' : 'Upgrade in progress';
  return (
    <Panel
      title={upgrade ? title : 'Releases'}
      description={
        hasFailed ? (
          <>
            Upgrade no further members. <a href={href('overview')}>The Overview</a> says how to roll
            back.
          </>
        ) : undefined
      }
    >
      <div class="padded stack">
        {upgrade && !hasFailed && (
          <Progress
            label="Upgraded members"
            fraction={done / members.length}
            detail={`${done} of ${count(members.length, 'member')}`}
          />
        )}
        {upgrade && (
          <div class="actions">
            {members.map((member) => {
              const [tone, text] = stateOf(member);
              return (
                <Badge key={member.name} tone={tone}>
                  {member.name}: {text}
                </Badge>
              );
            })}
          </div>
        )}
        {releases && <Details items={releases.details.map(({ label, text }) => [label, text])} />}
      </div>
    </Panel>
  );
}

function stateOf({ upgraded, activity }: Member): readonly [Tone, string] {
  if (activity === 'failed') return ['critical', 'migration failed'];
  if (activity === 'down')
    return ['warning', upgraded ? 'upgraded, not responding' : 'not responding'];
  if (!upgraded) return ['neutral', 'previous release'];
  if (activity === 'waiting') return ['info', 'upgraded, waiting'];
  return activity === 'starting' ? ['info', 'starting'] : ['good', 'upgraded'];
}
