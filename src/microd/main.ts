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
  },
});

// These imports are deferred, so that `--help` does not wait for Nest. They are sequential, because Node 20 may fail to
// link modules that two imports load at the same time.
const { runDaemon } = await import('@microcluster/nest');
const { appModule, configure } = await import('../app.module.js');
const optionalModules = flags.values['services']
  ? [(await import('../documents/documents.module.js')).DocumentsModule]
  : [];
await runDaemon(appModule({ version }, optionalModules), { flags, configure });
