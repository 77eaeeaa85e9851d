#!/usr/bin/env node
/** A release whose reconciler has other results. Its schema is the same, so it runs beside the previous release. */
process.env['FAULT_VERSION'] = '3';
await import('./application.mjs');
