import { runCommandLine } from '@microcluster/cli';
import { version } from './version.js';

await runCommandLine({
  name: '__name__ctl',
  description: 'Manage a __name__ cluster',
  version,
});
