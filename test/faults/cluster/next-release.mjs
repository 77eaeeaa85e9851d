#!/usr/bin/env node
/** The application's next release, with one more migration. Pass it to `--upgrade-to`. */
process.env['FAULT_RELEASE'] = '2';
await import('./application.mjs');
