/** Replaces a late report with the member's previous one, so that a short burst of load causes no finding. */
import type { MemberFacts } from '../doctor/facts.js';
import { isLate } from '../doctor/member-results.js';
import { stableSummary } from '../doctor/member-summary.js';
import { GRACE_MS } from '../doctor/report-builder.js';

export class RecentReports {
  /** By address. */
  private readonly reports = new Map<
    string,
    { readonly at: number; readonly member: MemberFacts }
  >();
  private signature = '';

  /** @param now a monotonic time, in milliseconds */
  fillIn(members: readonly MemberFacts[], now: number): MemberFacts[] {
    // A report describes the other members too, so a change in any summary outdates all of them.
    const signature = JSON.stringify(
      members.map(({ address, summary }) => [address, stableSummary(summary)]),
    );
    if (signature !== this.signature) this.reports.clear();
    this.signature = signature;
    return members.map((member) => {
      if (member.response.kind === 'report') this.reports.set(member.address, { at: now, member });
      const recent = this.reports.get(member.address);
      return isLate(member) && recent && now - recent.at <= GRACE_MS ? recent.member : member;
    });
  }
}
