/** Prints the demo's progress: numbered steps, their checks and their duration. */

const hasColors = process.stdout.isTTY && !process.env['NO_COLOR'];
const paint = (code) => (text) => (hasColors ? `\u001b[${code}m${text}\u001b[0m` : text);

const bold = paint('1');
const dim = paint('2');
const green = paint('32');
const red = paint('31');

/** Prints steps, and counts the checks for the summary line. */
export class Reporter {
  #step = 0;
  #started = performance.now();
  #verified = 0;

  /** The number of checks that passed. */
  get verified() {
    return this.#verified;
  }

  title(text) {
    console.log(bold(text));
  }

  /** Runs one step, and prints how long it took. */
  async step(text, work) {
    this.#step += 1;
    console.log(`\n${bold(`${this.#step}. ${text}`)}`);
    const began = performance.now();
    const result = await work();
    console.log(dim(`   ${seconds(performance.now() - began)}`));
    return result;
  }

  /** A command as the operator would type it. */
  command(text) {
    console.log(dim(`   $ ${text}`));
  }

  /** The output of a program. */
  output(text) {
    console.log(text.trimEnd().replaceAll(/^/gm, '   '));
  }

  note(text) {
    console.log(`   ${text}`);
  }

  /** Prints a check, or throws if it does not hold. Every claim of the demo goes through this method. */
  verify(fact, holds, seen) {
    if (!holds)
      throw new Error(`check failed: ${fact}${seen === undefined ? '' : ` (actual: ${seen})`}`);
    this.#verified += 1;
    console.log(`   ${green('✓')} ${fact}`);
  }

  success(text) {
    console.log(`\n${green(bold(text))} ${dim(`(${seconds(performance.now() - this.#started)})`)}`);
  }

  failure(text) {
    console.error(`\n${red(bold('The demo failed:'))} ${text}`);
  }
}

/** Formats milliseconds as seconds. */
export function seconds(milliseconds) {
  return `${(milliseconds / 1000).toFixed(1)} s`;
}
