/** Decides whether a machine bootstraps, joins or waits, and what it promises. Pure. DESIGN.md has the safety argument. */
import type { Founder } from '../../settings/formation-settings.js';
import type { LifecycleState } from '../member/lifecycle.js';
import type { Answer, Contact, Hello, Profile, Standing } from './messages.js';

/** What a machine remembers about formation. It survives a removal and a rollback, but not the loss of the disk. */
export interface FormationRecord {
  /** See {@link Profile}. */
  readonly machine: string;
  /** The machine that may bootstrap with this machine's consent. */
  readonly promisedTo?: string | undefined;
  /** The identity of the last cluster that this machine was a member of. */
  readonly cluster?: string | undefined;
  /** Whether that cluster has had its expected voters. */
  readonly isFormed?: boolean | undefined;
}

/** A machine, as it describes itself in its messages. */
export type Self = Profile & { readonly standing: Standing };

/** The result of contacting one founder in a round. */
export interface FounderContact {
  readonly founder: Founder;
  readonly contact: Contact;
}

/** Why one founder prevents a bootstrap or a join. */
export type Obstacle = { readonly founder: Founder } & (
  | Exclude<Contact, { kind: 'answered' }>
  | {
      readonly kind:
        | 'other-name'
        | 'other-list'
        | 'other-release'
        | 'other-cluster'
        | 'other-promise'
        | 'join-only'
        | 'busy'
        | 'former'
        | 'removed'
        | 'name-taken';
      readonly answer: Answer;
    }
  | { readonly kind: 'later'; readonly reason: string }
  /** It is blank. That is an obstacle only for a machine that needs a cluster to exist. */
  | { readonly kind: 'no-cluster' }
  /** It is a witness, like all other founders. */
  | { readonly kind: 'only-witnesses' }
);

/** What a machine without a cluster does after a round. */
export type Step =
  | { readonly kind: 'join'; readonly token: string }
  /** Promises its consent to itself, and asks for the other founders' promises in the next round. */
  | { readonly kind: 'propose' }
  | { readonly kind: 'bootstrap' }
  | { readonly kind: 'wait'; readonly obstacles: readonly Obstacle[] };

export function standingOf(
  lifecycle: LifecycleState['name'],
  { cluster, promisedTo }: FormationRecord,
  joinOnly: boolean,
): Standing {
  if (lifecycle === 'not-initialised') {
    if (cluster !== undefined) return { kind: 'former', cluster };
    return joinOnly ? { kind: 'join-only' } : { kind: 'blank', promisedTo };
  }
  // A new member admits no other machine until its record names the cluster.
  const isMember = (lifecycle === 'ready' || lifecycle === 'waiting') && cluster !== undefined;
  return isMember ? { kind: 'member', cluster } : { kind: 'busy' };
}

/** Whether `self` promises its consent to the sender of `hello`. It must store the promise before it answers. */
export function decidePromise(self: Self, founders: readonly Founder[], hello: Hello): boolean {
  return (
    hello.proposes &&
    self.standing.kind === 'blank' &&
    self.standing.promisedTo === undefined &&
    founders.some(({ name }) => name === hello.name) &&
    hello.founders === self.founders &&
    hello.release === self.release
  );
}

/** The record after a promise to `machine`. An earlier promise stays. */
export function withPromise(record: FormationRecord, machine: string): FormationRecord {
  return record.promisedTo === undefined ? { ...record, promisedTo: machine } : record;
}

/**
 * Whether the sender of `hello` may ask `self` for admission to its cluster.
 *
 * @param others the releases that serve beside that of `self`
 */
export function isApplicant(
  self: Self,
  { standing, release }: Hello,
  others: readonly string[] = [],
): boolean {
  if (self.standing.kind !== 'member' || ![self.release, ...others].includes(release)) return false;
  if (standing.kind === 'former') return standing.cluster === self.standing.cluster;
  return standing.kind === 'blank' || standing.kind === 'join-only';
}

/**
 * @param self this machine, which is not in a cluster
 * @param founders the list of founders, sorted by name
 * @param contacts the results of one round, which has contacted every founder other than this machine
 */
export function decideStep(
  self: Self,
  founders: readonly Founder[],
  contacts: readonly FounderContact[],
): Step {
  const members = contacts.flatMap(({ founder, contact }) =>
    contact.kind === 'answered' && contact.answer.standing.kind === 'member'
      ? [{ founder, answer: contact.answer, cluster: contact.answer.standing.cluster }]
      : [],
  );
  // Never bootstrap if there is a member, even if it has no leader or rejects this machine.
  if (members.length > 0) return decideJoin(self, members);

  const own = founders.find(({ name }) => name === self.name);
  const all: readonly FounderContact[] =
    own === undefined
      ? contacts
      : [{ founder: own, contact: { kind: 'answered', answer: self } }, ...contacts];
  const answerOf = ({ name }: Founder) => {
    const contact = all.find(({ founder }) => founder.name === name)?.contact;
    return contact?.kind === 'answered' ? contact.answer : undefined;
  };
  const first = founders.find((founder) => answerOf(founder)?.witness !== true);
  const proposer = first && answerOf(first)?.machine;
  const obstacles = all.flatMap((it) => obstacleToBootstrap(self, it, proposer) ?? []);
  if (obstacles.length > 0) return { kind: 'wait', obstacles };
  if (first === undefined) {
    return {
      kind: 'wait',
      obstacles: founders.map((founder) => ({ founder, kind: 'only-witnesses' })),
    };
  }
  if (first !== own) return { kind: 'wait', obstacles: [{ founder: first, kind: 'no-cluster' }] };
  const hasPromised = ({ contact }: FounderContact) =>
    contact.kind === 'answered' &&
    contact.answer.standing.kind === 'blank' &&
    contact.answer.standing.promisedTo === self.machine;
  return all.every(hasPromised) ? { kind: 'bootstrap' } : { kind: 'propose' };
}

interface AnsweringMember {
  readonly founder: Founder;
  readonly answer: Answer;
  readonly cluster: string;
}

/** The lists may differ: the secret identifies the cluster, and operators update the list one machine at a time. */
function decideJoin({ standing, release }: Self, members: readonly AnsweringMember[]): Step {
  const clusters = new Set(members.map(({ cluster }) => cluster));
  const isEligible = ({ cluster }: AnsweringMember) =>
    standing.kind === 'former' ? cluster === standing.cluster : clusters.size === 1;
  const obstacles: Obstacle[] = [];
  for (const member of members) {
    const { founder, answer } = member;
    const { admission } = answer;
    if (!isEligible(member)) obstacles.push({ founder, answer, kind: 'other-cluster' });
    else if (admission === undefined)
      obstacles.push({
        founder,
        answer,
        kind: answer.release === release ? 'busy' : 'other-release',
      });
    else if (admission.kind === 'token') return { kind: 'join', token: admission.token };
    else if (admission.kind === 'later') obstacles.push({ founder, ...admission });
    else obstacles.push({ founder, answer, kind: admission.kind });
  }
  return { kind: 'wait', obstacles };
}

/** @param proposer the machine of the first founder that is not a witness, if it has answered */
function obstacleToBootstrap(
  self: Self,
  { founder, contact }: FounderContact,
  proposer: string | undefined,
): Obstacle | undefined {
  // Never take a silent founder for a blank one.
  if (contact.kind !== 'answered') return { founder, ...contact };
  const { answer } = contact;
  const { standing } = answer;
  if (answer.name !== founder.name) return { founder, answer, kind: 'other-name' };
  if (answer.founders !== self.founders) return { founder, answer, kind: 'other-list' };
  if (answer.release !== self.release) return { founder, answer, kind: 'other-release' };
  if (standing.kind === 'member') return { founder, answer, kind: 'other-cluster' };
  if (standing.kind !== 'blank') return { founder, answer, kind: standing.kind };
  const { promisedTo = proposer } = standing;
  const isBound = proposer !== undefined && promisedTo !== proposer;
  return isBound ? { founder, answer, kind: 'other-promise' } : undefined;
}
