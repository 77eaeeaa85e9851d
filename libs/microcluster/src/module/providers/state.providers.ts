/** Providers for the state that this member keeps on disk. */
import type { Provider } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import {
  FAILPOINT_ACTION,
  type FailpointAction,
  Failpoints,
} from '../../cluster/member/failpoints.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { loadIdentity, openState } from '../open-state.js';

export const STATE_PROVIDERS: Provider[] = [
  {
    provide: Failpoints,
    inject: [{ token: FAILPOINT_ACTION, optional: true }],
    useFactory: (action?: FailpointAction) => new Failpoints(action),
  },
  {
    provide: StateDirectory,
    inject: [DAEMON_ARGS, ModulesContainer],
    useFactory: async (args: ParsedDaemonArgs, modules: ModulesContainer) => {
      // The `microcluster` tool stops the application here, where it has its options but has not touched the disk.
      const planDirectory = process.env['MICROCLUSTER_PLAN_DIRECTORY'];
      if (!planDirectory) return openState(args);
      const { answerTool } = await import('../answer-tool.js');
      return answerTool(planDirectory, args, modules);
    },
  },
  {
    provide: MemberIdentity,
    inject: [DAEMON_ARGS, StateDirectory],
    useFactory: (args: ParsedDaemonArgs, state: StateDirectory) => loadIdentity(state, args.logger),
  },
  {
    provide: TrustStore,
    inject: [DAEMON_ARGS, StateDirectory],
    useFactory: (args: ParsedDaemonArgs, state: StateDirectory) =>
      TrustStore.open(state.truststorePath, { logger: args.logger }),
  },
];
