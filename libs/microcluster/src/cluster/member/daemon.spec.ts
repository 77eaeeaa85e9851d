import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { DatabaseHooks } from '../hooks/database-hooks.js';
import { LifecycleHookGate } from '../hooks/lifecycle-hook-gate.js';
import { DaemonState } from './daemon-state.js';
import { Daemon, type BringUp, type DaemonDeps } from './daemon.js';

const done = () => Promise.resolve();
const never = () => undefined;
const none = () => Promise.resolve(0);

/**
 * Creates a daemon that starts a member with `restart`. All its other dependencies are stubs.
 *
 * @param happened receives the names of the hooks that run
 * @param deps overrides the stubs
 */
function daemonOf(restart: BringUp, happened: string[], deps: Partial<DaemonDeps> = {}): Daemon {
  const hooks = {
    run: (...given: readonly unknown[]) => {
      happened.push(String(given[0]));
      return Promise.resolve();
    },
  };
  return new Daemon({
    lifecycle: new DaemonState({ log: never }),
    args: { socketGroup: undefined, drainConnectionsTimeout: 0 },
    state: { controlSocketPath: '/run/control.socket', close: done, removalMark: { clear: done } },
    identity: { address: '10.0.0.1:8443', hasCluster: true },
    trust: { byFingerprint: never, close: done },
    listeners: { openUnix: done, waitForRequests: none, closeAll: none },
    servers: { checkCoreAddress: never, openBeforeInit: done, retirePreInit: never },
    runtime: { handOver: done, closeListeners: done, closeDatabase: done },
    hooks,
    clockWatch: { start: done },
    rebuild: { awaitsRestore: false, wait: never },
    databaseHooks: new DatabaseHooks({ hooks, logger: { error: never }, timeoutMs: 1_000 }),
    hookGate: new LifecycleHookGate({ warn: never }),
    logger: { log: never, warn: never, error: never },
    runningHooks: { has: () => false },
    interrupted: () => Promise.resolve(undefined),
    isInitialized: () => Promise.resolve(true),
    restart,
    ...deps,
  });
}

describe('a member that waits for an upgrade', () => {
  const waitForever: BringUp = async (signal, waiting) => {
    waiting(['c2']);
    await once(signal, 'abort');
    throw signal.reason;
  };

  it('continues as an uninitialized daemon if it is removed', async () => {
    const happened: string[] = [];
    const daemon = daemonOf(waitForever, happened);
    const started = daemon.start();
    await expect.poll(() => daemon.databaseStatus().transactions).toBe(true);

    await daemon.reset(done);
    await started;

    expect(daemon.databaseStatus().text).toBe('Database is not yet initialized');
    expect(daemon.isReady).toBe(true);
    expect(happened).toEqual(['start']);
  });

  it('fails its start with the reason if it is stopped', async () => {
    const daemon = daemonOf(waitForever, []);
    const started = daemon.start();
    await expect.poll(() => daemon.databaseStatus().transactions).toBe(true);

    await daemon.stop();

    await expect(started).rejects.toThrow('Daemon is shutting down');
    expect(daemon.databaseStatus().text).toBe('Database is offline');
  });
});

it('opens its control socket only once it knows that it is not a member and can bootstrap or join', async () => {
  let resolveInitialized: (isMember: boolean) => void = never;
  const initialized = new Promise<boolean>((resolve) => {
    resolveInitialized = resolve;
  });
  const whenOpened: boolean[] = [];
  const daemon: Daemon = daemonOf(() => Promise.reject(new Error('not a member')), [], {
    isInitialized: () => initialized,
    listeners: {
      openUnix: () => Promise.resolve(void whenOpened.push(daemon.accepts({ type: 'start' }))),
      waitForRequests: none,
      closeAll: none,
    },
  });
  const started = daemon.start();

  expect(daemon.accepts({ type: 'start' })).toBe(false);
  expect(daemon.isMember).toBe(true);
  resolveInitialized(false);
  await started;

  expect(whenOpened).toEqual([true]);
  expect(daemon.isMember).toBe(false);
});

describe('a member that stops', () => {
  /** Starts a member, and records the steps of its shutdown in order. */
  async function started(drainConnectionsTimeout: number) {
    const steps: string[] = [];
    let daemon: Daemon | undefined;
    const step = (name: string) => {
      steps.push(`${name}, work ${daemon?.drained.aborted === true ? 'aborted' : 'continues'}`);
      return Promise.resolve();
    };
    daemon = daemonOf(() => Promise.resolve('member'), [], {
      args: { socketGroup: undefined, drainConnectionsTimeout },
      listeners: {
        openUnix: done,
        waitForRequests: (name, limitMs) => step(`wait ${limitMs} ms for ${name}`).then(none),
        closeAll: none,
      },
      runtime: {
        handOver: () => step('transfer roles'),
        closeListeners: ({ drainMs }) => step(`drain the network for ${drainMs} ms`),
        closeDatabase: () => step('close the database'),
      },
    });
    await daemon.start();
    return { daemon, steps };
  }

  it('lets requests on the network and the control socket finish before it closes the database', async () => {
    const { daemon, steps } = await started(30_000);
    await daemon.stop();
    expect(steps).toEqual([
      'transfer roles, work continues',
      'drain the network for 30000 ms, work continues',
      'wait 30000 ms for unix, work continues',
      'wait 30000 ms for core:management, work continues',
      'close the database, work aborted',
    ]);
  });

  it('aborts requests immediately if the drain timeout is 0', async () => {
    const { daemon, steps } = await started(0);
    await daemon.stop();
    expect(steps).toEqual([
      'transfer roles, work aborted',
      'drain the network for 0 ms, work aborted',
      'wait 0 ms for unix, work aborted',
      'wait 0 ms for core:management, work aborted',
      'close the database, work aborted',
    ]);
  });
});
