#!/usr/bin/env node
/** The example application's daemon. It parses its flags, then runs until it is stopped. */
import { parseDaemonFlags } from '@microcluster/nest/flags';
import { packageVersion } from '../version.js';

const version = packageVersion();
const flags = parseDaemonFlags({
  name: 'microd',
  description: 'Example daemon: a cluster member that stores items',
  version,
  options: {
    '--services':
      'add the documents example: uploads, jobs, locks and a live list; set it on all members',
    '--console-address <address>':
      'serve the web console at ip:port or :port with TLS, or at http://127.0.0.1:port',
  },
});

// These imports are deferred, so that `--help` does not wait for Nest.
const { runDaemon } = await import('@microcluster/nest');
const { appModule, configure } = await import('../app.module.js');
const optionalModules = [];
if (flags.values['services']) {
  optionalModules.push((await import('../documents/documents.module.js')).DocumentsModule);
}
const address = flags.values['consoleAddress'];
if (typeof address === 'string') {
  optionalModules.push((await import('@microcluster/console')).ConsoleModule.forRoot({ address }));
  optionalModules.push((await import('../items/items-page.module.js')).ItemsPageModule);
}
const migrations =
  process.env['ITEMS_RELEASE'] === '2' ? (await import('../items/next-release.js')).migrations : [];
await runDaemon(appModule({ version, migrations }, optionalModules), { flags, configure });
