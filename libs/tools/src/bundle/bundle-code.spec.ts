import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { bundleCode } from './bundle-code.js';
import { folderWith } from './folder.fixture.js';

/** Bundles and runs a program, which prints JSON. */
async function run(source: string) {
  const project = folderWith({ 'main.js': source });
  const [main, bundled] = [join(project, 'main.js'), join(project, 'bundled.mjs')];
  const [{ code }] = await bundleCode({ project, entries: { main }, cliName: 'x' });
  writeFileSync(bundled, code);
  return { code, printed: JSON.parse(String(execFileSync(process.execPath, [bundled]))) };
}

it('writes only ASCII, and keeps the values of texts and patterns', async () => {
  const { code, printed } = await run(`
    /** A comment → with an arrow. */
    export class Größe {}
    console.log(JSON.stringify([Größe.name, \`€ \${process.exitCode ?? '😀'}\`, /^[α-ω]$/.test('β')]));`);

  expect(printed).toEqual(['Größe', '€ 😀', true]);
  expect(Buffer.byteLength(code)).toBe(code.length);
});

it('keeps the raw text of a tagged template', async () => {
  const { printed } = await run('console.log(JSON.stringify(String.raw`→\\n`));');
  expect(printed).toBe('→\\n');
});

it('keeps the names of functions, and one statement on each line of a stack trace', async () => {
  const { code, printed } = await run(`
    function reserveStock() {
      process.exitCode = 0;
      return new Error('sold out').stack;
    }
    console.log(JSON.stringify(reserveStock()));`);

  const [, name, line] = /at (\w+) \(.*:(\d+):\d+\)/.exec(printed);
  expect(name).toBe('reserveStock');
  expect(code.split('\n')[line - 1].trim()).toMatch(/^return .*Error\("sold out"\)\)?\.stack;$/);
});

it('runs a polyfill before a later import, even if that is in a shared chunk', async () => {
  const project = folderWith({
    'polyfill.cjs': 'globalThis.metadata = "present";',
    'shared.js': 'export const seen = globalThis.metadata ?? "missing";',
    'main.js': 'import "./polyfill.cjs"; import { seen } from "./shared.js"; console.log(seen);',
    'other.js': 'import { seen } from "./shared.js"; console.log("other", seen);',
  });
  const entries = { main: join(project, 'main.js'), other: join(project, 'other.js') };

  const chunks = await bundleCode({ project, entries, cliName: 'x' });

  for (const { fileName, code } of chunks) writeFileSync(join(project, fileName), code);
  expect(String(execFileSync(process.execPath, [join(project, 'main.mjs')]))).toBe('present\n');
});
