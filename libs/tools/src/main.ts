#!/usr/bin/env node
/** The `microcluster` executable. */
import { createRequire } from 'node:module';
import { createProgram } from './program.js';
import { ToolError } from './tool-error.js';

try {
  await createProgram()
    .hook('preAction', (_program, command) => {
      requireNode();
      requireLinux(command.name());
    })
    .parseAsync();
} catch (error) {
  // Print a system error, such as a full disk, without a stack. It names its cause and its file.
  if (!(error instanceof ToolError || (error instanceof Error && 'syscall' in error))) throw error;
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}

/** Package managers only warn about `engines`, and a package includes the Node that builds it. */
function requireNode(): void {
  const { engines } = createRequire(import.meta.url)('../package.json') as {
    engines: { node: string };
  };
  const [running, minimum] = [process.versions.node, engines.node.replace('>=', '')];
  if (running.localeCompare(minimum, 'en', { numeric: true }) >= 0) return;
  throw new ToolError(
    `Node.js ${running} is too old. Install Node.js ${minimum} or later, for example from https://nodejs.org/en/download`,
  );
}

/** These commands need the pinned engine, except that `dev` runs on the embedded one on macOS. */
function requireLinux(command: string): void {
  const { platform } = process;
  const commands = platform === 'darwin' ? ['bundle', 'deb'] : ['dev', 'bundle', 'deb'];
  if (platform === 'linux' || !commands.includes(command)) return;
  throw new ToolError(
    platform === 'darwin'
      ? `"microcluster ${command}" needs Linux, because it ships this machine's binaries. ` +
          'Run it in CI or in a development container, or build an image with "docker build".'
      : `Microcluster needs Linux, but this system is ${platform}; use WSL 2 or a development container`,
  );
}
