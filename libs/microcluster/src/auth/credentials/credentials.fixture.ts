/** One member's credentials on a real state directory and a real SQLite database, without the network. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { openTables } from '../../cluster/records/tables.fixture.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { SerialQueue } from '../../async/serial-queue.js';
import type { TrustEntry } from '../../state/trust/trusted-member.js';
import { ApiTokens } from './api-tokens.js';
import { CredentialStore } from './credential-store.js';
import { CredentialSync } from './credential-sync.js';
import { SessionActors } from './session-actors.js';
import { SessionTransfers } from './session-transfers.js';
import { Sessions } from './sessions.js';

export async function openMember({ isEnabled = true, hasUsers = false } = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'credentials-'));
  const { tables, coreTables: real, close } = await openTables();
  const database = { isAvailable: true, writes: 0, reads: 0 };
  // The fixture has one connection.
  const connection = new SerialQueue();
  const use = <T>(work: () => Promise<T>) =>
    database.isAvailable ? connection.run(work) : Promise.reject(new Error('No leader'));
  const coreTables: typeof real = {
    read: (work) => {
      database.reads += 1;
      return use(() => real.read(work));
    },
    write: (work) => {
      database.writes += 1;
      return use(() => real.write(work));
    },
  };
  const logger = { log: vi.fn<() => void>(), warn: vi.fn<() => void>() };
  const lifecycle = new DaemonState(logger);
  const pair = await generateKeyPair({ commonName: 'n1' });
  const identity = new MemberIdentity({ name: 'n1', address: '', server: pair, cluster: pair });
  const peers = {
    notify: vi.fn<() => Promise<void>>(async () => undefined),
    spread: vi.fn<() => Promise<void>>(async () => undefined),
    redeem: async () => undefined,
    managementUrls: async () => new Map<string, string>(),
  };
  const clock = new ClusterClock();
  const reopen = () => CredentialStore.open({ directory, lifecycle, clock, isEnabled, logger });
  const store = await reopen();
  const sync = new CredentialSync({ store, coreTables, peers, lifecycle, isEnabled, hasUsers });
  const scopes = new ScopeCatalog();
  const trusted = new Map<string, TrustEntry>();
  const sessions = new Sessions({
    identity,
    trust: { byName: (name) => trusted.get(name) },
    lifecycle,
    store,
  });
  onTestFinished(async () => {
    await sync.beforeApplicationShutdown();
    await connection.run(close);
    await rm(directory, { recursive: true, force: true });
  });
  return {
    directory,
    identity,
    trusted,
    database,
    coreTables,
    table: tables.credentials,
    logger,
    lifecycle,
    peers,
    store,
    reopen,
    sync,
    sessions,
    scopes,
    actors: new SessionActors({ store, sync, sessions, scopes }),
    sessionTransfers: new SessionTransfers({ sessions, store, peers }),
    apiTokens: new ApiTokens({ coreTables, store, sync, scopes, identity, clock }),
  };
}
