/** Extracts the code blocks of a Markdown document. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { REPOSITORY } from '../support/programs.js';

export interface CodeBlock {
  /** The word after the opening fence. A `ts` block that names no file is a fragment, and counts as `text`. */
  readonly language: string;
  readonly text: string;
}

/** The code blocks of a document of the repository, in order. */
export async function codeBlocks(path: string): Promise<CodeBlock[]> {
  return blocksIn(await readFile(join(REPOSITORY, path), 'utf8'));
}

/**
 * The code blocks under a heading, up to the next heading of the same level.
 *
 * @param heading the start of the heading, such as `## Install`
 */
export async function blocksBelow(path: string, heading: string): Promise<CodeBlock[]> {
  const text = await readFile(join(REPOSITORY, path), 'utf8');
  const [, below] = text.split(`\n${heading}`);
  if (below === undefined) throw new Error(`${path} has no heading "${heading}"`);
  const end = below.indexOf(`\n${heading.replace(/ .*$/s, '')} `);
  return blocksIn(end === -1 ? below : below.slice(0, end));
}

function blocksIn(text: string): CodeBlock[] {
  return [...text.matchAll(/^```(\w+)\n([\s\S]*?)^```$/gm)].map(([, language = '', text = '']) => ({
    language: language === 'ts' && !/^\/\/ \S+\.ts\n/.test(text) ? 'text' : language,
    text,
  }));
}

/** The blocks of one language, as text. */
export async function blocksOf(path: string, language: string): Promise<string[]> {
  return (await codeBlocks(path))
    .filter((block) => block.language === language)
    .map((block) => block.text);
}

/**
 * The shell commands that follow a block as a reader would: run a `sh` block, or write source code to the file that its
 * first line names.
 */
export function commandsOf({ language, text }: CodeBlock): string {
  if (language === 'sh') return text;
  const [, path] = /^\/\/ (src\/\S+)\n/.exec(text) ?? [];
  if (path === undefined) throw new Error('a code block must begin with "// src/<file>.ts"');
  return `mkdir -p src\ncat > ${path} <<'END'\n${text}END\n`;
}
