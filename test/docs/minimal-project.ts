/** The smallest application that a user can write by hand, for the tests of projects that the generator did not create. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Sandbox } from './sandbox.js';

export const MINIMAL_SOURCES = join(import.meta.dirname, 'minimal-project', 'src');

/** Shell commands that copy the application into the current project, and run it through a failover. */
export async function failoverScript(sandbox: Sandbox): Promise<string> {
  const script = await readFile(join(MINIMAL_SOURCES, '../fail-over.sh'), 'utf8');
  return `cp --recursive '${MINIMAL_SOURCES}' .\n${await sandbox.relocate(script)}`;
}

/** Checks that three voters formed, and that the killed leader returned with both notes. */
export function expectFailoverOutput(output: string): void {
  expect(output.match(/^\| n\d +\| 127\.0\.0\.1:\d+ +\| voter /gm), output).toHaveLength(3);
  expect(output).toMatch(/\| 1 +\| hello \|/);
  const lists = output.split('\n').filter((line) => line.includes('"metadata":[{"id":1,'));
  expect(lists, output).toHaveLength(2);
  expect(lists.at(-1), output).toContain('{"id":2,"text":"written after the failover"}');
}
