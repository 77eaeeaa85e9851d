#!/usr/bin/env node
/**
 * A `microd` that kills itself once, at the failpoint named in `<state directory>.failpoint`. Only this program reads
 * that file. A production daemon has no way to set a failpoint.
 */
import { readFileSync, rmSync } from 'node:fs';
import { Global, Module } from '@nestjs/common';
import { runDaemon } from '@microcluster/nest';
import { parseDaemonFlags } from '@microcluster/nest/flags';
import { FAILPOINT_ACTION } from '@microcluster/nest/testing-seam';
import { appModule, configure } from '../../build/app.module.js';

const flags = parseDaemonFlags();
const file = `${flags.values.stateDir ?? process.env.STATE_DIR}.failpoint`;

function named() {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

function action(point) {
  if (named() !== point) return undefined;
  rmSync(file);
  process.kill(process.pid, 'SIGKILL');
  return new Promise(() => undefined);
}

class FailpointsModule {}
Module({
  providers: [{ provide: FAILPOINT_ACTION, useValue: action }],
  exports: [FAILPOINT_ACTION],
})(FailpointsModule);
Global()(FailpointsModule);

class FailpointApplicationModule {}
Module({ imports: [FailpointsModule, appModule({ version: 'test' })] })(FailpointApplicationModule);

await runDaemon(FailpointApplicationModule, { flags, configure });
