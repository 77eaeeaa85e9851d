/** Builds the manual and the API reference into `build/site`: `npm run docs:site`. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setUpAndBuild } from '../build.mjs';
import { root } from '../setup.mjs';
import { installPackages, packagesAreInstalled } from '../setup/npm-packages.mjs';
import { copyPages, PAGES } from './pages.mjs';

const site = import.meta.dirname;
await setUpAndBuild({ embedded: false, interop: false, pinned: 'skipped' });
if (!packagesAreInstalled(site)) await installPackages(site);
const { writeApi } = await import('./api.mjs');
const { build } = await import('vitepress');

rmSync(PAGES, { recursive: true, force: true });
copyPages(root, PAGES);
// Copy Mermaid's own bundle, because bundling it again takes longer than all pages.
cpSync(join(site, 'node_modules/mermaid/dist/mermaid.min.js'), join(PAGES, 'public/mermaid.js'));
await writeApi(root, join(PAGES, 'api'));
await build(site);
console.log('To read the site, run: npx vite preview --outDir build/site');
