/** Providers for the state that this member keeps on disk. */
import type { Provider } from '@nestjs/common';
import { isDqliteError } from '@microcluster/dqlite';
import { FAILPOINT_ACTION, Failpoints } from '../../cluster/member/failpoints.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { withScriptAdvice } from '../../settings/script-advice.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { loadIdentity, openState } from '../open-state.js';
import { provide } from './provide.js';
import { LOGGER } from './tokens.js';
import { TOOL_ENTRY_PROVIDER, ToolEntry } from './tool-entry.provider.js';

export const STATE_PROVIDERS: Provider[] = [
  provide(
    Failpoints,
    { action: { token: FAILPOINT_ACTION, optional: true } },
    ({ action }) => new Failpoints(action),
  ),
  provide(LOGGER, { args: DAEMON_ARGS }, ({ args }) => args.logger),
  TOOL_ENTRY_PROVIDER,
  provide(StateDirectory, { args: DAEMON_ARGS, tool: ToolEntry }, ({ args }) =>
    openState(args).catch((error: Error) => {
      throw isDqliteError(error.cause, 'DIRECTORY_LOCKED') ? withScriptAdvice(error) : error;
    }),
  ),
  provide(MemberIdentity, { args: DAEMON_ARGS, state: StateDirectory }, ({ args, state }) =>
    loadIdentity(state, args.logger),
  ),
  provide(
    EffectiveVirtualAddress,
    { args: DAEMON_ARGS, state: StateDirectory },
    ({ args, state }) => EffectiveVirtualAddress.open(state.path, args.virtualAddress),
  ),
  provide(TrustStore, { args: DAEMON_ARGS, state: StateDirectory }, ({ args, state }) =>
    TrustStore.open(state.truststorePath, { logger: args.logger }),
  ),
];
