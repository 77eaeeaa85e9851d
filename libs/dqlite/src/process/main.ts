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
import { serializeError } from './serialized-error.js';
import { DeadMansSwitch } from './dead-mans-switch.js';
import { DiskWatch } from './disk-watch.js';
import {
  parseToChild,
  TRANSACTION_STATE,
  type FromChild,
  type Results,
  type StorageEvent,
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
let diskWatch: DiskWatch | undefined;

function send(message: FromChild, socket?: Socket): void {
  if (!process.connected) {
    socket?.destroy();
    return;
  }
  process.send?.(message, socket, undefined, () => socket?.destroy());
}

async function respond(request: number, act: () => Promise<void> | Results | void): Promise<void> {
  try {
    send({ type: 'done', request, ...(await act()) });
  } catch (error) {
    send({ type: 'failed', request, ...serializeError(error) });
  }
}

/** Not called at startup, because a failure to load the library must be the response to a request. */
function reportCrashes(): void {
  if (isReportingCrashes) return;
  findLibrary().reportCrashes();
  exitOnStorageError();
  isReportingCrashes = true;
}

function watchDisk(directory: string): void {
  const { storage } = runner;
  const report = (event: StorageEvent): void => send({ type: 'storage', ...event });
  for (const detail of storage.droppedFiles) report({ kind: 'replaced', detail });
  diskWatch = new DiskWatch({
    directory,
    unreadableSnapshot: () => storage.unreadableSnapshot,
    writeProgress: () => storage.writeProgress,
    report,
  });
}

function checkFiles(directory: string): Results {
  try {
    setPriority(Math.min(getPriority() + CHECK_NICENESS, constants.priority.PRIORITY_LOW));
  } catch {
    // A sandbox may forbid the call.
  }
  return { damage: findDamagedFiles(directory) };
}

async function handle(message: ToChild, socket: Socket | undefined): Promise<void> {
  switch (message.type) {
    case 'start':
      await respond(message.request, async () => {
        reportCrashes();
        reserveTables(message.reservedTables, message.reservedUpdates);
        await runner.start(message.options);
        watchDisk(message.options.directory);
        guard = new DeadMansSwitch(message.watch, {
          ping: () => send({ type: 'ping' }),
          onSilent: (resumed) => runner.giveUpLeadership(resumed).catch(() => undefined),
        });
      });
      break;
    case 'stop':
      guard?.close();
      diskWatch?.close();
      await respond(message.request, () => runner.stop());
      break;
    case 'recover':
      await respond(message.request, () => {
        reportCrashes();
        runner.recover(message.directory, message.members);
      });
      break;
    case 'trust':
      await respond(message.request, () => runner.updateTrust(message.trust));
      break;
    case 'catch-up':
      await respond(message.request, () => runner.waitForCatchUp());
      break;
    case 'check-files':
      await respond(message.request, () => checkFiles(message.directory));
      break;
    case 'set-memory':
      await respond(message.request, () =>
        runner.storage.setMemory(message.bytes, message.allocatable),
      );
      break;
    case 'set-capacity':
      await respond(message.request, () => runner.storage.setCapacity(message.bytes));
      break;
    case 'rewrite-files':
      await respond(message.request, () => runner.storage.rewriteFiles());
      break;
    case 'expect-marker':
      await respond(message.request, () => runner.storage.expectMarker(message.marker));
      break;
    case 'hash':
      await respond(message.request, () => ({ hash: runner.storage.readHash(message.marker) }));
      break;
    case 'dial':
      try {
        send({ type: 'done', request: message.request }, runner.connectToNode());
      } catch (error) {
        send({ type: 'failed', request: message.request, ...serializeError(error) });
      }
      break;
    case 'waiting-index':
      await respond(message.request, () => ({ index: runner.waitingIndex }));
      break;
    case 'accept':
      if (socket !== undefined) runner.acceptRaw(socket, Buffer.from(message.head));
      break;
    case 'pong':
      guard?.recordPong();
      runner.recordResponse();
      break;
  }
}

async function exitWithParent(): Promise<void> {
  if (isExiting) return;
  isExiting = true;
  stopWatching();
  guard?.close();
  diskWatch?.close();
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), ORPHAN_STOP_MS).unref();
  await runner.stop();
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
  void handle(parseToChild(value, 'message'), socket instanceof Socket ? socket : undefined);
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
