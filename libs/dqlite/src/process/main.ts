/**
 * The entry point of the database process. It runs a node, its networking, and the IPC channel to the application. When
 * the channel closes, it stops the node and exits.
 */
import { Socket } from 'node:net';
import { constants, getPriority, setPriority } from 'node:os';
import { findLibrary } from '../native/library.js';
import { findDamagedFiles } from '../native/log-check/log-check.js';
import { endLostPeers } from '../native/lost-peers.js';
import { exitOnStorageError, reserveTables } from '../native/native-storage.js';
import { repeat, setTimeout } from '../timers.js';
import { DeadMansSwitch } from './dead-mans-switch.js';
import { watchDisk } from './disk-watch.js';
import {
  parseToChild,
  serializeError,
  TRANSACTION_STATE,
  type ChildRequest,
  type FromChild,
  type Results,
  type ToChild,
} from './messages.js';
import { NodeRunner } from './node-runner.js';

/** The timeout for stopping after the application has exited. A hung node must not outlive the application. */
const ORPHAN_STOP_MS = 10_000;
/** How often to check that the application is still running. */
const PARENT_CHECK_MS = 1_000;
/** A process that only checks files gets a third of the CPU time of one that serves. */
const CHECK_NICENESS = 5;

const parent = process.ppid;
let isExiting = false;
let isReportingCrashes = false;

const runner = new NodeRunner();
let guard: DeadMansSwitch | undefined;
let stopDiskWatch: (() => void) | undefined;

function send(message: FromChild, socket?: Socket): void {
  if (!process.connected) {
    socket?.destroy();
    return;
  }
  process.send?.(message, socket, undefined, () => socket?.destroy());
}

/** Not called at startup, because a failure to load the library must be the response to a request. */
function reportCrashes(): void {
  if (isReportingCrashes) return;
  findLibrary().reportCrashes();
  exitOnStorageError();
  isReportingCrashes = true;
}

function checkFiles(directory: string): Results {
  try {
    setPriority(Math.min(getPriority() + CHECK_NICENESS, constants.priority.PRIORITY_LOW));
  } catch {
    // A sandbox may forbid the call.
  }
  return { damage: findDamagedFiles(directory) };
}

async function start(request: Extract<ChildRequest, { type: 'start' }>): Promise<void> {
  reportCrashes();
  reserveTables(request.reservedTables, request.reservedUpdates);
  await runner.start(request.options);
  stopDiskWatch = watchDisk(request.options.directory, runner.storage, (event) =>
    send({ type: 'storage', ...event }),
  );
  guard = new DeadMansSwitch(request.watch, {
    ping: () => send({ type: 'ping' }),
    onSilent: (resumed) => runner.giveUpLeadership(resumed).catch(() => undefined),
  });
}

function stop(): Promise<void> {
  guard?.close();
  stopDiskWatch?.();
  return runner.stop();
}

function perform(request: Exclude<ChildRequest, { type: 'dial' }>): Promise<void> | Results | void {
  switch (request.type) {
    case 'start':
      return start(request);
    case 'stop':
      return stop();
    case 'recover':
      reportCrashes();
      return runner.recover(request.directory, request.members);
    case 'trust':
      return runner.updateTrust(request.trust);
    case 'catch-up':
      return runner.waitForCatchUp();
    case 'check-files':
      return checkFiles(request.directory);
    case 'set-memory':
      return runner.storage.setMemory(request.bytes, request.allocatable);
    case 'set-capacity':
      return runner.storage.setCapacity(request.bytes);
    case 'rewrite-files':
      return runner.storage.rewriteFiles();
    case 'expect-marker':
      return runner.storage.expectMarker(request.marker);
    case 'hash':
      return { hash: runner.storage.readHash(request.marker) };
    case 'waiting-index':
      return { index: runner.waitingIndex };
  }
}

async function respond(message: Extract<ToChild, { request: number }>): Promise<void> {
  const { request } = message;
  try {
    if (message.type === 'dial') send({ type: 'done', request }, runner.connectToNode());
    else send({ type: 'done', request, ...(await perform(message)) });
  } catch (error) {
    send({ type: 'failed', request, ...serializeError(error) });
  }
}

async function exitWithParent(): Promise<void> {
  if (isExiting) return;
  isExiting = true;
  stopWatching();
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), ORPHAN_STOP_MS).unref();
  await stop();
  process.exit(0);
}

// Ignore these signals, which a terminal or service manager sends to the whole process group. The application handles
// them and then stops this process. The reader of stderr may exit before this process does.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => undefined);
process.stderr.on('error', () => undefined);
process.umask(0o077);
process.title = 'microcluster-database';

endLostPeers();

process.on('message', (value: unknown, socket: unknown) => {
  const message = parseToChild(value, 'message');
  if (message.type === 'accept') {
    if (socket instanceof Socket) runner.acceptRaw(socket, Buffer.from(message.head));
  } else if (message.type === 'pong') {
    guard?.recordPong();
    runner.recordResponse();
  } else void respond(message);
});
process.on('disconnect', () => void exitWithParent());
// Poll too, because Node defers 'disconnect' while it is receiving a message, and may then never emit it.
const stopWatching = repeat(() => {
  if (!process.connected || process.ppid !== parent) void exitWithParent();
}, PARENT_CHECK_MS);
if (process.connected) {
  process.stdin.on('error', () => undefined);
  process.stdin.on('data', (states: Buffer) => {
    if (guard !== undefined) guard.isInTransaction = states.at(-1) === TRANSACTION_STATE.open;
  });
} else {
  process.stderr.write('This program is started by the application. Do not run it directly.\n');
  process.exitCode = 2;
}
