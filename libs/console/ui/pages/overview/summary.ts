/** Describes the state of the cluster in two sentences. Pure. */
import type { MemberStatus, Overview } from '@microcluster/nest/client';
import type { Tone } from '../../components/badge.js';
import { count } from '../../format.js';

const NUMBERS = ['No', 'One', 'Two', 'Three', 'Four'];

export const STATUS_TONES: Readonly<Record<MemberStatus, Tone>> = {
  online: 'good',
  offline: 'critical',
  unreachable: 'warning',
  starting: 'info',
  waiting: 'info',
};

export interface Summary {
  readonly tone: Tone;
  readonly state: string;
  readonly outlook: string;
}

export function summarize({ initialized, quorum, upgrade }: Overview): Summary {
  if (!initialized) {
    return { tone: 'info', state: 'No cluster yet.', outlook: 'Bootstrap or join one.' };
  }
  const state = `${quorum.online} of ${count(quorum.members, 'member')} online.`;
  if (!quorum.has_quorum) {
    const isElecting = quorum.voters > 0 && quorum.voters_online >= quorum.needed;
    const outlook = isElecting ? 'The cluster has no leader.' : 'The cluster has no quorum.';
    return { tone: 'critical', state, outlook };
  }
  const isComplete = quorum.online === quorum.members;
  if (quorum.tolerated === 0) {
    const failure = quorum.voters_online < quorum.online ? 'A voter failure' : 'The next failure';
    const outlook = `${failure} stops the cluster.`;
    return { tone: isComplete && quorum.members < 3 ? 'info' : 'warning', state, outlook };
  }
  return {
    tone: isComplete ? 'good' : upgrade === null ? 'warning' : 'info',
    state,
    outlook: `${NUMBERS[quorum.tolerated] ?? quorum.tolerated} more can fail.`,
  };
}
