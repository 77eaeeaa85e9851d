/** Tests when a removed member resets, and what happens to its state files. */
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { silentLogger } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { Failpoints } from '../member/failpoints.js';
import { MemberReset } from './member-reset.js';
import { PendingResponses } from './pending-responses.js';

let directory: string;
let state: StateDirectory;
let trust: TrustStore;
let responses: PendingResponses;
let reset: MemberReset;
/** The callback for this member's removal from the Raft configuration. */
let dropped: () => void;
let isClosed: boolean;
/** Resolves when the reset is complete. */
let forgotten: Promise<void>;

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'reset-'));
  state = await StateDirectory.open(directory);
  trust = await TrustStore.open(state.truststorePath);
  const server = await generateKeyPair();
  await trust.add({ name: 'c1', address: '10.0.0.1:8443', certificate: server.certificate });
  responses = new PendingResponses();
  isClosed = false;
  let isReset = false;
  let onForgotten = (): void => undefined;
  forgotten = new Promise((resolve) => (onForgotten = resolve));
  reset = new MemberReset({
    daemon: {
      databaseStatus: () => ({ open: true, transactions: true, text: 'Database is online' }),
      accepts: () => !isReset,
      async reset(forget) {
        isReset = true;
        await forget();
        onForgotten();
      },
    },
    runtime: {
      onRemoved: (listener) => (dropped = listener),
      close: async () => void (isClosed = true),
    },
    state,
    identity: new MemberIdentity({ name: 'c1', address: '10.0.0.1:8443', server }),
    trust,
    responses,
    failpoints: new Failpoints(),
    logger: silentLogger,
  });
});
afterEach(async () => {
  await trust.close();
  await state.close();
  await rm(directory, { recursive: true });
});

async function keptStates(): Promise<readonly string[]> {
  return (await readdir(directory)).filter((name) => name.startsWith('removed.'));
}

it('keeps its state if the cluster did not request the reset', async () => {
  dropped();
  await forgotten;
  expect(await keptStates()).toHaveLength(1);
});

it('delays the reset until it has responded to its own removal request, then deletes its state', async () => {
  const responded = responses.expect();
  dropped();
  const requested = reset.run();
  await trust.reload();
  expect(isClosed).toBe(false);
  responded();
  await requested;
  expect(isClosed).toBe(true);
  expect(await keptStates()).toEqual([]);
});
