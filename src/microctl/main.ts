#!/usr/bin/env node
/** The example application's CLI: the standard commands, plus one custom command. */
import { runCommandLine } from '@microcluster/cli';
import { packageVersion } from '../version.js';
import { extended } from './extended.js';

await runCommandLine({
  description: 'Command line for a cluster member (see microd)',
  version: packageVersion(),
  commands: [extended],
});
