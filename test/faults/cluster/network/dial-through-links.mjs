/**
 * Preloaded into a member. Redirects connections to each address in `FAULT_LINKS` to the local port of a link proxy.
 * The database process inherits no Node options, so `fork` is patched to preload this file too.
 */
import childProcess from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';

const links = new Map(Object.entries(JSON.parse(process.env['FAULT_LINKS'] ?? '{}')));
const { connect } = Socket.prototype;

Socket.prototype.connect = function (...args) {
  // Node passes the options either directly or in its normalized argument array.
  const holder = Array.isArray(args[0]) ? args[0] : args;
  const [options] = holder;
  const port = links.get(`${options?.host}:${options?.port}`);
  if (port !== undefined) holder[0] = { ...options, host: '127.0.0.1', port };
  return connect.apply(this, args);
};

const { fork } = childProcess;
childProcess.fork = (file, args, options) =>
  fork(file, args, { ...options, execArgv: [...options.execArgv, '--import', import.meta.url] });
syncBuiltinESMExports();
