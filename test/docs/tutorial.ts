/** The code blocks of Getting started, and the output that they must produce. */
import { expect } from 'vitest';
import { blocksBelow, type CodeBlock } from './document.js';

export const TUTORIAL = 'docs/tutorial.md';

/** The sections that follow either way of creating the project. */
export const APPLICATION_SECTIONS = ['Write the application', 'Run a cluster'];

export async function tutorialBlocks(...sections: string[]): Promise<CodeBlock[]> {
  const blocks = await Promise.all(sections.map((name) => blocksBelow(TUTORIAL, `## ${name}`)));
  return blocks.flat();
}

/** Checks that three voters formed, and that the killed leader returned with both notes. */
export function expectTutorialOutput(output: string): void {
  expect(output.match(/^\| n\d +\| 127\.0\.0\.1:\d+ +\| voter /gm), output).toHaveLength(3);
  expect(output).toMatch(/\| 1 +\| hello \|/);
  const lists = output.split('\n').filter((line) => line.includes('"metadata":[{"id":1,'));
  expect(lists, output).toHaveLength(2);
  expect(lists.at(-1), output).toContain('{"id":2,"text":"written after the failover"}');
}
