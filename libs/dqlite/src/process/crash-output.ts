/** Keeps the part of the database process's stderr that explains a crash. */

/** The pinned engine writes this line on a fatal signal, and then one line for each frame. */
const BACKTRACE_HEADING = 'Backtrace of the database process:\n';
/** How many characters are kept from the end of the output before the backtrace. */
const KEPT_OUTPUT = 4_096;
/** How many characters are kept from the start of the backtrace, where the innermost frames are. */
const KEPT_BACKTRACE = 16_384;

/** Limits the backtrace separately, so that a long one cannot displace the failed assertion that precedes it. */
export class CrashOutput {
  #output = '';
  #backtrace: string | undefined;

  /** The last line before the backtrace; empty if there is none. */
  get lastLine(): string {
    return this.#output.trim().split('\n').at(-1) ?? '';
  }

  /** The frames, innermost first; `undefined` if the process wrote no backtrace. */
  get frames(): string[] | undefined {
    return this.#backtrace?.split('\n').filter((line) => line !== '');
  }

  append(text: string): void {
    if (this.#backtrace !== undefined) {
      this.#backtrace = (this.#backtrace + text).slice(0, KEPT_BACKTRACE);
      return;
    }
    const [output = '', backtrace] = (this.#output + text).split(BACKTRACE_HEADING);
    this.#output = output.slice(-KEPT_OUTPUT);
    this.#backtrace = backtrace?.slice(0, KEPT_BACKTRACE);
  }
}
