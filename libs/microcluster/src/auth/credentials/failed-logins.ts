/** Limits the audit entries of failed logins, so that unauthenticated clients cannot displace other entries. */

const WINDOW_MS = 10 * 60_000;
/** The failures per window that are recorded, for one source and for all sources together. */
const MAX_PER_SOURCE = 5;
const MAX_IN_TOTAL = 25;

export class FailedLogins {
  /** The recorded failures of the last window, oldest first. */
  private recorded: { source: string; time: number }[] = [];
  private omitted = 0;

  /**
   * @param now milliseconds on a monotonic clock
   * @returns `undefined` if the failure is not to be recorded, and otherwise the number omitted since the last entry
   */
  add(source: string, now: number): number | undefined {
    this.recorded = this.recorded.filter(({ time }) => time > now - WINDOW_MS);
    const fromSource = this.recorded.filter((failure) => failure.source === source).length;
    if (fromSource >= MAX_PER_SOURCE || this.recorded.length >= MAX_IN_TOTAL) {
      this.omitted += 1;
      return undefined;
    }
    const { omitted } = this;
    this.omitted = 0;
    this.recorded.push({ source, time: now });
    return omitted;
  }
}
