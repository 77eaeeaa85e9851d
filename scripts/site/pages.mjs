/** Collects the site's pages from the repository, and checks the links of the built site. */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';

export const PAGES = join(import.meta.dirname, 'build');
export const OUTPUT = join(import.meta.dirname, '../../build/site');
export const LINK = /\[([^[\]]+)\]\((?!\w+:)([^)#]+)(#[^)]*)?\)/g;
const pageOf = (path) => path.replace(/README\.md$/, 'index.md');

/** Copies a page and every page or image that it links to. A link to source code becomes its path. */
export function copyPages(from, to, page = 'README.md', seen = new Set()) {
  if (seen.has(page)) return;
  seen.add(page);
  fs.cpSync(join(from, page), join(to, pageOf(page)));
  if (!page.endsWith('.md')) return;
  const source = fs.readFileSync(join(from, page), 'utf8').replaceAll(/^<!--.*?-->\n+/gms, '');
  const text = source.replaceAll(LINK, (link, label, target, anchor = '') => {
    const exists = (path) => fs.existsSync(join(from, dirname(page), path));
    if (!exists(target)) return link;
    if (exists(`${target}/README.md`)) target += '/README.md';
    const path = join(dirname(page), target);
    if (!/\.(?:md|png|svg)$/.test(path))
      return label.includes(path) ? label : `${label} (\`${path}\`)`;
    copyPages(from, to, path, seen);
    return `[${label}](${pageOf(target)}${anchor})`;
  });
  fs.writeFileSync(join(to, pageOf(page)), text);
}

/** Throws if a built page links to a missing file or anchor, or loads a resource from another host. */
export function checkLinks(site) {
  const files = fs.readdirSync(site, { recursive: true }).map((file) => `/${file}`);
  const read = (file) => (file.endsWith('.html') ? fs.readFileSync(join(site, file), 'utf8') : '');
  const contents = new Map(files.map((file) => [file, read(file)]));
  const broken = [...contents].flatMap(([page, html]) =>
    [...html.matchAll(/<(\w+)[^>]*? (?:href|src)="([^"]*)"/g)].flatMap(([, tag, link]) => {
      const { protocol, host, pathname, hash } = new URL(link, `site://${page}`);
      if (protocol === 'data:') return [];
      if (protocol !== 'site:' || host) return tag === 'a' ? [] : `${page}: loads ${link}`;
      const target = contents.get(decodeURI(pathname).replace(/\/$/, '/index.html'));
      const anchor = hash && ` id="${decodeURIComponent(hash.slice(1))}"`;
      return target?.includes(anchor) ? [] : `${page}: links to ${link}`;
    }),
  );
  if (broken.length > 0) throw new Error(`The site has broken links:\n${broken.join('\n')}`);
}
