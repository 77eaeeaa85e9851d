/** Makes this daemon the first member of a new cluster (protocol.md, "Bootstrap and join"). */
import { failedWith } from '../../errors/failed-with.js';
import { loadOrGenerateKeyPair } from '../../state/certificates/key-pair-files.js';
import { requireUsable } from '../certificates/handshake-check.js';
import { requireUniqueKey } from '../certificates/shared-key.js';
import type { Step } from '../member/steps.js';
import {
  firstSteps,
  initializeMember,
  lastSteps,
  openToHooks,
  type Initialization,
  type InitializationDeps,
  type InitializationRequest,
} from './initialize.js';

/**
 * Bootstraps the cluster. Resolves when the database is open and the `postBootstrap` hook has run.
 *
 * @param options.awaitsRestore whether the new cluster holds back the application until a backup is restored
 * @throws the error of the failed step, after everything has been rolled back
 */
export async function bootstrapCluster(
  deps: InitializationDeps,
  request: InitializationRequest,
  { awaitsRestore = false } = {},
): Promise<void> {
  await initializeMember(deps, 'bootstrap', request, (initialization) =>
    bootstrapSteps(deps, initialization, awaitsRestore),
  );
}

function bootstrapSteps(
  deps: InitializationDeps,
  initialization: Initialization,
  awaitsRestore: boolean,
): readonly Step[] {
  const { daemon, state, identity, trust, runtime, upgrades, coreTables, hooks } = deps;
  const { name, address, config, signal } = initialization;
  return [
    ...firstSteps(deps, initialization),
    {
      done: 'bootstrap:trust-stored',
      run: () =>
        trust
          .add({ name, address, certificate: identity.server.certificate })
          .catch(failedWith('Failed to initialize local remote entry')),
    },
    {
      done: 'bootstrap:certificate-stored',
      async run() {
        const pair = await loadOrGenerateKeyPair(state.path, 'cluster', { commonName: name });
        await requireUsable(state.path, 'cluster', pair);
        identity.cluster = pair;
        await requireUniqueKey(state, identity);
      },
    },
    {
      done: 'bootstrap:listening',
      async run() {
        daemon.retirePreInitListener(initialization.ended);
        await runtime.openListener();
      },
    },
    {
      done: 'bootstrap:database-opened',
      run: () => runtime.openDatabase({ kind: 'bootstrap' }, signal),
    },
    { done: 'bootstrap:schema-applied', run: () => upgrades.create() },
    {
      done: 'bootstrap:row-written',
      run: () =>
        coreTables.writeEarly(async ({ members, rebuild }) => {
          if (awaitsRestore) await rebuild.begin();
          await members.insertPending({
            name,
            address,
            certificate: identity.server.certificate,
            schemaInternal: upgrades.versions.internal,
            schemaExternal: upgrades.versions.external,
            extensions: upgrades.extensions,
          });
        }),
    },
    {
      done: 'bootstrap:hook-run',
      async run() {
        await openToHooks(deps, initialization);
        await hooks
          .run('postBootstrap', { signal }, config)
          .catch(failedWith('Failed to run post-bootstrap actions'));
      },
    },
    ...lastSteps(deps, initialization),
  ];
}
