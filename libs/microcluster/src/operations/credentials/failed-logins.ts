/** Limits the effect of failed logins. A valid code is never rejected, so that no client can lock the operator out. */

const WINDOW_MS = 10 * 60_000;
/** The failures per window that are handled normally, for one source and for all sources together. */
const MAX_PER_SOURCE = 5;
const MAX_IN_TOTAL = 25;

/** What to do about a failure. */
export type FailureVerdict =
  /** Record it. `omitted` failures were not recorded since the previous entry. */
  | { readonly action: 'record'; readonly omitted: number }
  /** Delay the response, and do not record it. */
  | { readonly action: 'delay' };

export class FailedLogins {
  /** The recorded failures of the last window, oldest first. */
  private recorded: { source: string; time: number }[] = [];
  private omitted = 0;

  /** @param now milliseconds on a monotonic clock */
  add(source: string, now: number): FailureVerdict {
    this.recorded = this.recorded.filter(({ time }) => time > now - WINDOW_MS);
    const fromSource = this.recorded.filter((failure) => failure.source === source).length;
    if (fromSource >= MAX_PER_SOURCE || this.recorded.length >= MAX_IN_TOTAL) {
      this.omitted += 1;
      return { action: 'delay' };
    }
    const { omitted } = this;
    this.omitted = 0;
    this.recorded.push({ source, time: now });
    return { action: 'record', omitted };
  }
}
