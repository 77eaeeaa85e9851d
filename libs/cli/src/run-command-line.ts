/** Runs the command line of this process. */
// A named import would fail with a SyntaxError on an outdated Node, before the version check can run.
import module from 'node:module';
import { setFlagsFromString } from 'node:v8';
import type { CommandLineOptions } from './application-command.js';
import { compiledCodeDirectory } from './compiled-code.js';

/**
 * Runs the command in `process.argv`, and sets the exit code: 0 on success, 1 on failure, 2 if the doctor found a
 * problem, and 130 if interrupted.
 *
 * ```ts
 * #!/usr/bin/env node
 * import { runCommandLine } from '@microcluster/cli';
 *
 * await runCommandLine({ name: 'notesctl', version: '1.0.0' });
 * ```
 */
export async function runCommandLine(options: CommandLineOptions = {}): Promise<void> {
  const compiled = compiledCodeDirectory();
  if (compiled !== undefined) module.enableCompileCache?.(compiled);

  // The HTTP client's parser is WebAssembly. Node optimizes it in the background, which would delay the exit.
  setFlagsFromString('--liftoff-only');

  // Handle a pipe that the reader has closed early, as `| head` does.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(0);
    process.stderr.write(`Error: The output is not complete: ${error.message}\n`);
    process.exit(1);
  });

  const { run } = await import('./program.js');
  const { terminal } = await import('./terminal.js');

  // The first Ctrl-C aborts the request, so that the daemon can roll back. The second one terminates the process.
  const interrupted = new AbortController();
  process.once('SIGINT', () => interrupted.abort(new Error('Interrupted')));

  const argv = process.argv.slice(2);
  process.exitCode = await run(argv, process.env, terminal, interrupted.signal, options);
}
