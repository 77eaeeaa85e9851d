import type { OverviewUpgrade } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { Badge, type Tone } from '../../components/badge.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { count } from '../../format.js';
import { href } from '../../shell/router.js';

type Member = OverviewUpgrade['members'][number];

export function UpgradeProgress({ upgrade }: { readonly upgrade: OverviewUpgrade }): JSX.Element {
  const { members } = upgrade;
  const done = members.filter(({ upgraded }) => upgraded).length;
  const hasFailed = members.some(({ activity }) => activity === 'failed');
  return (
    <Panel
      title={hasFailed ? 'Upgrade failed' : 'Upgrade in progress'}
      description={
        hasFailed ? (
          <>
            Upgrade no further members. <a href={href('overview')}>The Overview</a> says how to roll
            back.
          </>
        ) : (
          'The migrations run once every member has the new release.'
        )
      }
    >
      <div class="padded stack">
        {!hasFailed && (
          <Progress
            label="Upgraded members"
            fraction={done / members.length}
            detail={`${done} of ${count(members.length, 'member')}`}
          />
        )}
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
