import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { slug } from 'github-slugger';
import { checkLinks, LINK, OUTPUT, PAGES } from '../pages.mjs';
import { SCRIPT, writeRedirects } from '../redirects.mjs';

/** One group for each section of an index. */
const sidebarOf = (folder) =>
  readFileSync(join(import.meta.dirname, '../../..', folder, 'README.md'), 'utf8')
    .split('\n## ')
    .slice(1)
    .map((section) => ({
      text: section.split('\n')[0],
      collapsed: false,
      items: [...section.matchAll(LINK)].map(([, label, path]) => ({
        text: label[0].toUpperCase() + label.slice(1),
        link: join(folder, path.replace('README.md', '')),
      })),
    }));
const internals = sidebarOf('/docs/internals');
const POLICY = "default-src 'self' 'unsafe-inline' 'unsafe-eval' data:";
/** Wraps long types in tables, and keeps the labels of diagrams whole and legible. */
const STYLE = `td + td { min-width: 10em; overflow-wrap: anywhere } figure { overflow-x: auto }
  figure svg { min-width: 520px } #app figure p { line-height: 1.5 }`;

export default {
  title: 'Microcluster for Nest',
  description: 'Turns a NestJS application into a member of a highly available cluster.',
  srcDir: PAGES,
  outDir: OUTPUT,
  metaChunk: true,
  // VitePress's own check ignores anchors.
  ignoreDeadLinks: true,
  buildEnd({ outDir }) {
    writeRedirects(outDir);
    checkLinks(outDir);
  },
  head: [
    ['meta', { 'http-equiv': 'Content-Security-Policy', content: POLICY }],
    ['script', { src: SCRIPT }],
    ['style', {}, STYLE],
    ['link', { rel: 'icon', href: 'data:,' }],
  ],
  vite: { build: { chunkSizeWarningLimit: 3_000 } },
  markdown: {
    html: false,
    attrs: { disable: true },
    anchor: { slugify: slug },
    config({ renderer }) {
      const render = renderer.render.bind(renderer);
      // Vue would evaluate the text between double braces.
      renderer.render = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
      const { fence } = renderer.rules;
      renderer.rules.fence = (tokens, at, ...rest) =>
        tokens[at].info === 'mermaid'
          ? `<Diagram source="${encodeURIComponent(tokens[at].content)}" />`
          : fence(tokens, at, ...rest);
    },
  },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/' },
      { text: 'API', link: '/api/' },
      { text: 'Internals', link: '/docs/internals/' },
    ],
    // Every page contains its sidebar, and the hundreds of API pages have breadcrumbs instead.
    sidebar: {
      '/': sidebarOf('/docs'),
      '/api/': [],
      '/CONTRIBUTING': internals,
      '/docs/contributing/': internals,
      '/docs/internals/': internals,
    },
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            combineWith: 'AND',
            fuzzy: false,
            weights: { prefix: 0.15 },
            // These functions are sent to the browser as text, so they can use no outer variable.
            processTerm: (term) => {
              if (/^(?:an?|do|how|i|the|to)$/i.test(term)) return null;
              // Other projects call a member a node. With a capital letter, the term is the runtime.
              return term.replace(/^node(?=s?$)/, 'member').toLowerCase();
            },
            boostDocument: (id, _term, { titles }) => {
              if (
                /internals|DESIGN|CONTRIBUTING|contributing|upstream|^\/(?:test|scripts)/.test(id)
              )
                return 0.1;
              if (id.startsWith('/api/')) return titles.length === 0 ? 0.5 : 0.2;
              // The concepts define the terms, and the first section of a page states its topic.
              if (id.includes('concepts')) return 2.5;
              if (titles.length === 0) return 1.6;
              return /reference|^\/(?!docs)/.test(id) ? 0.6 : 1;
            },
          },
        },
      },
    },
  },
};
