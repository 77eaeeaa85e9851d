/**
 * Checks membership: the records agree when the cluster is idle, a token admits one member, and hooks run in order on
 * every member.
 */
import { verdict, type Verdict, type Violation } from './violation.js';

/** The member names in each of the three records, in any order. */
export interface MembershipRecords {
  /** The member table, as `observer` returns it. */
  readonly table: readonly string[];
  /** The dqlite nodes, by member name, or by address if the table has no such member. */
  readonly nodes: readonly string[];
  /** The observer's trust store. */
  readonly trusted: readonly string[];
  readonly observer: string;
}

/** An attempt to join. */
export interface TokenUse {
  readonly token: string;
  readonly member: string;
  readonly outcome: 'ok' | 'failed' | 'unknown';
}

/** One line of a member's hook log. */
export interface HookRun {
  readonly member: string;
  readonly hook: string;
  /** The member that the hook was called for, or empty. */
  readonly about: string;
}

/** A join during which all `observers` were reachable members. Each must run its `newMember` hook. */
export interface ObservedJoin {
  readonly member: string;
  readonly observers: readonly string[];
}

export interface MembershipHistory {
  /** Collected while the cluster was idle. */
  readonly records: readonly MembershipRecords[];
  readonly tokenUses: readonly TokenUse[];
  /** In the order in which each member ran them. */
  readonly hooks: readonly HookRun[];
  readonly joins: readonly ObservedJoin[];
}

/**
 * The hooks that may follow each hook on one member, ignoring heartbeats and hooks about other members. A process can
 * be killed after any hook.
 */
const FOLLOWS: Readonly<Record<string, readonly string[]>> = {
  '': ['start'],
  start: ['start', 'preInit', 'preRemove'],
  preInit: ['postBootstrap', 'preJoin', 'preInit', 'preRemove', 'start'],
  postBootstrap: ['start', 'preRemove'],
  preJoin: ['postJoin', 'preInit', 'preRemove', 'start'],
  postJoin: ['start', 'preRemove'],
  preRemove: ['start', 'preInit', 'preRemove'],
};

export function checkMembership(history: MembershipHistory): Verdict {
  return verdict([
    ...history.records.flatMap(disagreement),
    ...tokensUsedTwice(history.tokenUses),
    ...hooksOutOfOrder(history.hooks),
    ...joinsNotReported(history),
  ]);
}

function disagreement({ table, nodes, trusted, observer }: MembershipRecords): Violation[] {
  const texts = [table, nodes, trusted].map((names) => names.toSorted().join(', '));
  if (new Set(texts).size === 1) return [];
  return [
    {
      what: `the membership records disagree on ${observer}`,
      evidence: [`table: ${texts[0]}`, `dqlite: ${texts[1]}`, `trust store: ${texts[2]}`],
    },
  ];
}

function tokensUsedTwice(uses: readonly TokenUse[]): Violation[] {
  const tokens = new Set(uses.map(({ token }) => token));
  return [...tokens].flatMap((token) => {
    const admitted = new Set(
      uses.filter((use) => use.token === token && use.outcome === 'ok').map(({ member }) => member),
    );
    return admitted.size < 2
      ? []
      : [{ what: 'a token admitted more than one member', evidence: [...admitted] }];
  });
}

function hooksOutOfOrder(hooks: readonly HookRun[]): Violation[] {
  const last = new Map<string, string>();
  return hooks.flatMap(({ member, hook }) => {
    if (!(hook in FOLLOWS)) return [];
    const before = last.get(member) ?? '';
    last.set(member, hook);
    return FOLLOWS[before]?.includes(hook) === true
      ? []
      : [
          {
            what: `a hook ran out of order on ${member}`,
            evidence: [`${hook} after ${before || 'nothing'}`],
          },
        ];
  });
}

function joinsNotReported({ joins, hooks }: MembershipHistory): Violation[] {
  return joins.flatMap(({ member, observers }) =>
    observers
      .filter(
        (observer) =>
          !hooks.some(
            (run) => run.member === observer && run.hook === 'newMember' && run.about === member,
          ),
      )
      .map((observer) => ({
        what: 'a member was not notified of a join',
        evidence: [`${observer} did not run newMember for ${member}`],
      })),
  );
}
