#!/usr/bin/env node
/** The `microcluster` executable. */
import { createProgram } from './program.js';
import { ToolError } from './tool-error.js';

try {
  await createProgram().parseAsync();
} catch (error) {
  if (!(error instanceof ToolError)) throw error;
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}
