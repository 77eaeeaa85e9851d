import type { OverviewUpgrade } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { Badge, type Tone } from '../../components/badge.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { count } from '../../format.js';

type Member = OverviewUpgrade['members'][number];

export function UpgradeProgress({ upgrade }: { readonly upgrade: OverviewUpgrade }): JSX.Element {
  const { members } = upgrade;
  const done = members.filter(({ upgraded }) => upgraded).length;
  return (
    <Panel
      title="Upgrade in progress"
      description="The migrations run once every member has the new release."
    >
      <div class="padded stack">
        <Progress
          label="Upgraded members"
          fraction={done / members.length}
          detail={`${done} of ${count(members.length, 'member')}`}
        />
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
  if (activity === 'down') return ['warning', upgraded ? 'upgraded, offline' : 'offline'];
  if (!upgraded) return ['neutral', 'previous release'];
  return activity === 'starting' ? ['info', 'starting'] : ['good', 'upgraded'];
}
