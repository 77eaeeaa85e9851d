/** Calls functions in a child process over Node's IPC channel. */
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { groupIsAlive, signalGroup } from '../demo/process-group.mjs';
import { waitFor } from '../demo/wait.mjs';

const CALL_TIMEOUT_MS = 180_000;
const EXIT_TIMEOUT_MS = 15_000;
/** The id of the response that a child sends when it accepts calls. */
const STARTED = 0;

/**
 * Starts a program that calls {@link serveCalls}.
 *
 * @param {URL} program
 * @param {object} settings passed as JSON in the first argument
 * @param {{execArgv?: readonly string[], prefix?: readonly string[], env?: NodeJS.ProcessEnv}} options
 *   `prefix` is a command that replaces itself with Node, such as `nsenter`
 * @returns {{pid: number, started: Promise<void>, call: (name: string, ...args: unknown[]) => Promise<any>,
 *   exited: Promise<void>, close: () => Promise<void>}}
 */
export function startChild(program, settings, { execArgv = [], prefix = [], env }) {
  const [execPath, ...args] = [...prefix, process.execPath, ...execArgv];
  const child = fork(fileURLToPath(program), [JSON.stringify(settings)], {
    execPath,
    execArgv: args,
    detached: true,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    env: {
      ...process.env,
      NO_COLOR: '1',
      NODE_ENV: 'production',
      STATE_DIR_ALLOW_TMPFS: '1',
      ...env,
    },
  });
  const pending = new Map();
  const responseTo = (id, name) =>
    new Promise((resolve, reject) => {
      const settle = ({ result, error }) => {
        clearTimeout(timer);
        pending.delete(id);
        if (error === undefined) resolve(result);
        else reject(new Error(`${name} failed in ${program.pathname}: ${error}`));
      };
      const error = `no response within ${CALL_TIMEOUT_MS / 1000} s`;
      const timer = setTimeout(settle, CALL_TIMEOUT_MS, { error });
      pending.set(id, settle);
    });
  const failAll = (error) => {
    for (const settle of pending.values()) settle({ error });
  };
  child.on('message', (response) => pending.get(response.id)?.(response));
  child.on('error', ({ message }) => failAll(message));
  child.once('exit', (code, signal) => failAll(`the process exited with ${signal ?? code}`));

  let lastId = STARTED;
  return {
    pid: child.pid,
    started: responseTo(STARTED, 'The start'),
    exited: new Promise((resolve) => {
      child.once('exit', () => resolve());
    }),
    call(name, ...args) {
      lastId += 1;
      const response = responseTo(lastId, `${name}()`);
      child.send({ id: lastId, name, args });
      return response;
    },
    async close() {
      if (child.pid === undefined) return;
      signalGroup(child.pid, 'SIGKILL');
      await waitFor(`${program.pathname} has exited`, EXIT_TIMEOUT_MS, async () =>
        groupIsAlive(child.pid) ? undefined : true,
      );
    },
  };
}

/** Lets the parent call `functions`. The process group ends if the parent does. */
export function serveCalls(functions) {
  process.once('disconnect', () => signalGroup(process.pid, 'SIGKILL'));
  process.on('message', async ({ id, name, args }) => {
    try {
      process.send({ id, result: await functions[name](...args) });
    } catch (error) {
      process.send({ id, error: error.stack });
    }
  });
  process.send({ id: STARTED });
}
