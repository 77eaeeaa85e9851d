#!/usr/bin/env node
/** The `microcluster` executable. */
import { createProgram } from './program.js';
import { ToolError } from './tool-error.js';

try {
  await createProgram().parseAsync();
} catch (error) {
  // A system error, such as a full disk, names its cause and its file.
  if (!(error instanceof ToolError || (error instanceof Error && 'syscall' in error))) throw error;
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}
