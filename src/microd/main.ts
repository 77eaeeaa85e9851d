#!/usr/bin/env node
/** The example application's daemon. It parses its flags, then runs until it is stopped. */
import { packageVersion } from '../version.js';
import { parseFlags } from './flags.js';

const version = packageVersion();
const flags = parseFlags(process.argv.slice(2), process.env, version, {
  out: (text) => void process.stdout.write(text),
  err: (text) => void process.stderr.write(text),
});

if ('exitCode' in flags) {
  process.exitCode = flags.exitCode;
} else {
  // These imports are deferred, so that `--help` does not wait for Nest. They are sequential, because Node 20 may fail
  // to link modules that two imports load at the same time.
  const { runDaemon } = await import('@microcluster/nest');
  const { appModule, configure } = await import('../app.module.js');
  const { logLevel: level, logFormat: format, tryUpdates, services, ...options } = flags;
  const optionalModules = services
    ? [(await import('../documents/documents.module.js')).DocumentsModule]
    : [];
  await runDaemon(appModule({ ...options, version }, optionalModules), {
    logs: { level, format },
    configure,
    ...(tryUpdates === undefined ? {} : { tryUpdates }),
  });
}
