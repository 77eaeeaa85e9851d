/**
 * The steps of every survey of the members. The callers provide the connections and the time limits: `MemberSurvey` in
 * a daemon, and `collect.ts` if the daemon is down or has no survey.
 */
import { currentDate, performance } from '@microcluster/dqlite/internal/timers';
import type { RequestOptions } from '../../client/exchange.js';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { shifted, type ClusterTime } from '../../cluster/clock/decide-time.js';
import { isClientError } from '../../errors/client-error.js';
import { sameAddress } from '../../protocol/address.js';
import { parseValue } from '../../protocol/parse-body.js';
import { isLost } from '../../state/trust/lost-member.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { isDistrusted, reportersOf } from './fact-queries.js';
import type { Facts, MemberFacts, MemberResponse } from './facts.js';
import { REPORT_PATH } from '../../protocol/report-path.js';
import { memberReportSchema, type MemberReport } from './report.js';

export interface Endpoint {
  readonly name: string;
  readonly address: string;
}

/** Removes duplicate addresses. The first occurrence provides the name. */
export function distinct(endpoints: readonly Endpoint[]): Endpoint[] {
  const found: Endpoint[] = [];
  for (const { name, address } of endpoints) {
    if (address === '') continue;
    if (!found.some((endpoint) => sameAddress(endpoint.address, address)))
      found.push({ name, address });
  }
  return found;
}

interface MemberRequests {
  report(): Promise<MemberResponse>;
  clock(): Promise<ClusterTime | undefined>;
}

export async function askMember(
  member: Omit<MemberFacts, 'response'>,
  trusted: readonly TrustedMember[],
  requests: MemberRequests,
): Promise<MemberFacts> {
  // Do not ask a member that a recovery has declared lost, because its report would describe another cluster.
  const response: MemberResponse = trusted.some((it) => it.name === member.name && isLost(it))
    ? { kind: 'unreachable', reason: 'A recovery has declared it lost', isLost: true }
    : await requests.report();
  const facts = { ...member, response };
  // A wrong clock is a common cause of broken trust.
  const offset = isDistrusted(facts) ? await requests.clock() : undefined;
  if (offset === undefined) return facts;
  const { earliest, latest } = shifted(offset, performance.now() - currentDate().getTime());
  const clock = { skewMs: (earliest + latest) / 2, uncertaintyMs: (latest - earliest) / 2 };
  return { ...facts, clock };
}

/** Requests a member's report, and compares its clock with the local one. */
export async function fetchReport(
  client: MicroclusterClient,
  options: RequestOptions,
): Promise<Extract<MemberResponse, { kind: 'report' }>> {
  const began = performance.now();
  const body = await client.request('GET', REPORT_PATH, options);
  const tookMs = performance.now() - began;
  const middle = currentDate().getTime() - tookMs / 2;
  const report = parseValue(memberReportSchema, body, 'report');
  return {
    kind: 'report',
    report,
    skewMs: report.time.getTime() - middle,
    uncertaintyMs: tookMs / 2,
  };
}

/** The response of a member whose report request has failed with `error`. */
export function failedResponse(error: unknown, reason: string): MemberResponse {
  if (isClientError(error, 'REPLIED') && error.status === 403) return { kind: 'forbidden', reason };
  return {
    kind: 'unreachable',
    reason,
    ...(isClientError(error, 'UNTRUSTED') && { isUntrusted: true }),
  };
}

/**
 * Combines the members' responses, and evaluates the `reached` lists in their reports.
 *
 * @param local the local member's report. If it has a `listen_address`, the others were asked to reach that member too.
 */
export function combineResponses(
  members: readonly MemberFacts[],
  local: MemberReport | undefined,
): Pick<Facts, 'now' | 'formation' | 'settings' | 'members' | 'unreachableFrom'> {
  const observers = (name: string, hasReached: boolean): string[] =>
    reportersOf({ members })
      .filter(({ report }) => report.reached?.includes(name) === hasReached)
      .map((observer) => observer.name);
  return {
    now: currentDate(),
    formation: local?.formation,
    settings: local?.settings,
    members: members.map((member) =>
      member.response.kind === 'unreachable'
        ? { ...member, reachedBy: observers(member.name, true) }
        : member,
    ),
    unreachableFrom: local?.listen_address === undefined ? [] : observers(local.name, false),
  };
}
