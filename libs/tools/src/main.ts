#!/usr/bin/env node
/** The `microcluster` executable. */
import { createProgram } from './program.js';
import { ToolError } from './tool-error.js';

try {
  await createProgram()
    .hook('preAction', (_program, command) => requireLinux(command.name()))
    .parseAsync();
} catch (error) {
  // Print a system error, such as a full disk, without a stack. It names its cause and its file.
  if (!(error instanceof ToolError || (error instanceof Error && 'syscall' in error))) throw error;
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}

/** These commands need the engine. The others can work on the embedded one. */
function requireLinux(command: string): void {
  if (process.platform === 'linux' || !['dev', 'bundle', 'deb'].includes(command)) return;
  throw new ToolError(
    `Microcluster needs Linux, but this system is ${process.platform}; ` +
      'use WSL 2 or a development container (see docs/install.md#macos-and-windows)',
  );
}
