/**
 * Runs a cluster under injected faults and checks its history: `npm run test:faults -- --help`.
 *
 * The harness is in `test/faults`. Vite loads its TypeScript sources directly.
 */
import { build } from './build.mjs';
import { runScript } from './options.mjs';
import { root, setUp } from './setup.mjs';

const log = (text) => console.log(text.replaceAll(/^/gm, '[setup] '));

await runScript(async () => {
  const args = process.argv.slice(2);
  const needsNoNamespaces = args.some((arg) => /^(-h|--help)$|loopback$/.test(arg));
  // Only root can create network namespaces.
  await setUp({ log, faults: process.getuid?.() === 0 && !needsNoNamespaces, clocks: true });
  await build({ log, tests: true });
  const { runnerImport } = await import('vite');
  const { module } = await runnerImport(`${root}/test/faults/main.ts`, { root, logLevel: 'error' });
  process.exitCode = await module.main(args);
});
