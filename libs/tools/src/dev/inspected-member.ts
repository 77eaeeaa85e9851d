/** Preloaded into each member that has a debugger port. */
import { close } from 'node:inspector';
import { isMainThread } from 'node:worker_threads';

// Hide the flag from `fork()`, whose child could otherwise take the port during a restart.
process.execArgv = process.execArgv.filter((flag) => !flag.startsWith('--inspect='));
// Detach the debugger, because Node would wait for it before it exits.
if (isMainThread) process.on('exit', close);
