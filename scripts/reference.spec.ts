/** Checks that the generated pages are up to date, and that links and citations point to existing headings. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { WARNING_EVENTS } from '../libs/microcluster/src/errors/log-events.js';

/** Timeout for the generator, which loads all sources. */
const TIMEOUT_MS = 170_000;
const root = path.resolve(import.meta.dirname, '..');

function run(code: string): string {
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    ['--input-type=module', '--eval', code],
    { cwd: root, encoding: 'utf8', timeout: TIMEOUT_MS },
  );
  expect(status, stderr).toBe(0);
  return stdout;
}

it('the generated pages match the output of npm run docs', () => {
  const { stderr, status } = spawnSync(process.execPath, ['scripts/reference.mjs', '--check'], {
    cwd: root,
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  });
  expect(stderr).toBe('');
  expect(status).toBe(0);
});

it('every option documents its default, and every number its unit and range', () => {
  const faults = run(`
    import { daemonOptions } from './scripts/reference/daemon-args.mjs';
    for (const [name, { doc, members }] of await daemonOptions(process.cwd())) {
      for (const member of members) {
        const about = name + '.' + member.name;
        const isForced = !member.isOptional;
        if (member.doc === '') console.log(about + ' has no docstring');
        else if (!isForced && !/default/i.test(member.doc)) console.log(about + ' has no default');
        if (member.type !== 'number') continue;
        if (!/[\\d,]+ to [\\d,]+|from 0/.test(member.doc)) console.log(about + ' has no range');
        if (!/milliseconds|bytes|whole number/i.test(member.doc + doc)) console.log(about + ' has no unit');
      }
    }
  `);
  expect(faults).toBe('');
});

/** The anchors of a page's headings, as GitHub generates them. */
function anchorsOf(page: string): string[] {
  return [...page.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

/** Joins the lines of a text and removes comment markers. */
function joined(text: string): string {
  return text.replaceAll(/\s*\n\s*(?:\*(?!\/)|\/\/)?\s*/g, ' ');
}

const tracked = spawnSync('git', ['ls-files', '*.md', '*.ts', '*.mjs'], {
  cwd: root,
  encoding: 'utf8',
});
const texts = new Map(
  tracked.stdout
    .trimEnd()
    .split('\n')
    .map((file) => [file, readFileSync(path.join(root, file), 'utf8')]),
);

it('every heading that a page links to exists', () => {
  const missing = [...texts]
    .filter(([file]) => file.endsWith('.md'))
    .flatMap(([file, text]) =>
      [...text.matchAll(/\]\((?!https?:)([^)#\s]*)#([^)\s]+)\)/g)]
        .filter(([, to = '', anchor = '']) => {
          const page = to === '' ? file : path.join(path.dirname(file), to);
          return !anchorsOf(texts.get(page) ?? '').includes(anchor);
        })
        .map(([link]) => `${file}: ${link}`),
    );
  expect(missing).toEqual([]);
});

it('every heading that a comment cites, as in protocol.md, "Trust", exists', () => {
  const names = [...texts].flatMap(([file, text]) =>
    [...joined(text).matchAll(/([\w-]+\.md), "([^"]+)"/g)].map(
      ([name, page = '', heading = '']) => ({
        where: `${file}: ${name}`,
        isThere: ['internals', 'reference'].some((folder) =>
          texts.get(`docs/${folder}/${page}`)?.includes(`# ${heading}\n`),
        ),
      }),
    ),
  );
  expect(names.filter(({ isThere }) => !isThere).map(({ where }) => where)).toEqual([]);
  expect(names.length).toBeGreaterThan(100);
});

it('every page that a script or a comment names exists', () => {
  const missing = [...texts].flatMap(([file, text]) =>
    [...text.matchAll(/\bdocs\/[\w/-]+\.md/g)]
      .filter(([page]) => !texts.has(page))
      .map(([page]) => `${file}: ${page}`),
  );
  expect(missing).toEqual([]);
});

it('the catalog of log events has no unused entry', () => {
  const source = [...texts]
    .filter(([file]) => /^libs\/microcluster\/src\/.*(?<!spec|fixture|log-events)\.ts$/.test(file))
    .map(([, text]) => text)
    .join('\n');
  // Some names are built at run time, such as `${operation}-failed` and `disk-space-${level}`.
  const appears = (event: string) =>
    [event, event.replace(/-failed$|^certificate-|^disk-space-/, '')].some((name) =>
      source.includes(`'${name}'`),
    );
  expect(Object.keys(WARNING_EVENTS).filter((event) => !appears(event))).toEqual([]);
});

it('no file refers to a folder that is not in the repository', () => {
  const offenders = [...texts].filter(([, text]) => /(?<![\w.-])spec\/\w/.test(text));
  expect(offenders.map(([file]) => file)).toEqual([]);
});
