/** Finds the machines that run the other side of a cluster that a recovery has split. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { fetchSplitEvidence, type SplitEvidence } from '../../cluster/peers/split-evidence.js';
import { routeTo, type Routes } from '../../settings/network-routes.js';
import { isDistrusted, reportersOf } from './fact-queries.js';
import type { MemberFacts, SplitMember } from './facts.js';
import { SingleFlight } from '../../async/single-flight.js';

const TIMEOUT_MS = 2_000;

/** Contacts only former members, and members with which trust is broken. */
export class SplitProbe {
  private readonly calls = new Map<string, SingleFlight<SplitEvidence>>();

  /** @param closing aborts the requests */
  constructor(
    private readonly closing: AbortSignal,
    private readonly network: { readonly routes?: Routes } = {},
  ) {}

  /** @param wait ends the wait for a machine, whose previous response is then used. Most former members never respond. */
  async otherSide(
    members: readonly MemberFacts[],
    wait: AbortSignal = this.closing,
  ): Promise<SplitMember[]> {
    const reports = reportersOf({ members }).map(({ report }) => report);
    const ours = new Set(reports.flatMap(({ trusted }) => trusted.map((it) => it.fingerprint)));
    const former = reports.flatMap((report) => report.former_members ?? []);
    const suspects = new Map(
      [...former, ...members.filter(isDistrusted)].map(({ name, address }) => [address, name]),
    );
    for (const { address } of reports) suspects.delete(address);
    const found = await Promise.all(
      [...suspects].map(async ([address, name]): Promise<SplitMember[]> => {
        const evidence = await this.callTo(address).resultOrPrevious(wait);
        if (evidence === undefined) return [];
        const isRecovered = evidence.lost.some((fingerprint) => ours.has(fingerprint));
        const isLost = former.some(({ fingerprint }) => fingerprint === evidence.member);
        const stopped = evidence.stopped && { hasStopped: true as const };
        return isRecovered || isLost
          ? [{ name: name || address, address, isRecovered, ...stopped }]
          : [];
      }),
    );
    return found.flat();
  }

  private callTo(address: string): SingleFlight<SplitEvidence> {
    const target = { address, ...routeTo(address, this.network) };
    const call =
      this.calls.get(address) ??
      new SingleFlight(() =>
        fetchSplitEvidence(target, anySignal(this.closing, timeLimit(TIMEOUT_MS))),
      );
    this.calls.set(address, call);
    return call;
  }
}
