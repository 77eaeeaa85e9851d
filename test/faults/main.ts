/** The entry point of `npm run test:faults`. */
import { parseOptions, USAGE } from './arguments.js';
import { reportText } from './report/print.js';
import { isClean } from './report/report.js';
import { runUnderFaults } from './run.js';

/** @returns the exit code: 0 without violations, 1 with violations, 2 for an invalid command line */
export async function main(args: readonly string[]): Promise<number> {
  const options = parseOptions(args);
  if (typeof options === 'string') {
    process.stderr.write(`${options}\n`);
    return options === USAGE ? 0 : 2;
  }
  const interruption = new AbortController();
  const interrupt = (): void => {
    process.stdout.write('interrupted: finishing the current operations\n');
    interruption.abort();
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, interrupt);
  // Ctrl-C also stops a `tee` that reads this output, and the mounts must still be removed.
  process.stdout.on('error', () => interruption.abort());
  const log = (text: string): void => void process.stdout.write(`${text}\n`);
  log(`seed ${options.seed}: repeat this run with --seed ${options.seed}`);
  const report = await runUnderFaults({ ...options, signal: interruption.signal, log });
  log(reportText(report));
  return isClean(report) ? 0 : 1;
}
