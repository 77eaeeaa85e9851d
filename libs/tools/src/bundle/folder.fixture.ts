/** A temporary folder with given files. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';

/** The folder is deleted after the test. A value that is not text is written as JSON, and `-> target` is a link. */
export function folderWith(files: Readonly<Record<string, unknown>> = {}): string {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'microcluster-tools-')));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    const text = typeof content === 'string' ? content : JSON.stringify(content);
    if (text.startsWith('-> ')) symlinkSync(text.slice('-> '.length), join(root, path));
    else writeFileSync(join(root, path), text);
  }
  return root;
}

/** The files of a CommonJS package, for {@link folderWith}. By default, it exports its name and version. */
export function packageAt(
  folder: string,
  manifest: Readonly<Record<string, unknown>> = {},
  code = "const { name, version } = require('./package.json'); module.exports = `${name}@${version}`;",
): Record<string, unknown> {
  const name = /(?:@[^/]+\/)?[^/]+$/.exec(folder)?.[0];
  return {
    [`${folder}/package.json`]: { name, version: '1', ...manifest },
    [`${folder}/index.js`]: code,
  };
}
