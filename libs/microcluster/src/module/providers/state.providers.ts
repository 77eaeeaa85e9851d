/** Providers for the state that this member keeps on disk. */
import type { Provider } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { FAILPOINT_ACTION, Failpoints } from '../../cluster/member/failpoints.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { loadIdentity, openState } from '../open-state.js';
import { provide } from './provide.js';

export const STATE_PROVIDERS: Provider[] = [
  provide(
    Failpoints,
    { action: { token: FAILPOINT_ACTION, optional: true } },
    ({ action }) => new Failpoints(action),
  ),
  provide(
    StateDirectory,
    { args: DAEMON_ARGS, modules: ModulesContainer },
    async ({ args, modules }) => {
      // The `microcluster` tool stops the application here, where it has its options but has not touched the disk.
      const planDirectory = process.env['MICROCLUSTER_PLAN_DIRECTORY'];
      if (!planDirectory) return openState(args);
      const { handleToolRequest } = await import('../tool-requests.js');
      return handleToolRequest(planDirectory, args, modules);
    },
  ),
  provide(MemberIdentity, { args: DAEMON_ARGS, state: StateDirectory }, ({ args, state }) =>
    loadIdentity(state, args.logger),
  ),
  provide(TrustStore, { args: DAEMON_ARGS, state: StateDirectory }, ({ args, state }) =>
    TrustStore.open(state.truststorePath, { logger: args.logger }),
  ),
];
