/** Providers of the extension API: the bus, and the methods that libraries have decorated. */
import type { Provider } from '@nestjs/common';
import { BusTransport } from '../../cluster/bus/bus-transport.js';
import { ClusterBus } from '../../cluster/bus/cluster-bus.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Peers } from '../../cluster/peers/peers.js';
import { ExtensionChecks } from '../../operations/features/extension-checks.js';
import { ExtensionCommands } from '../../operations/features/extension-commands.js';
import { ExtensionMethods } from '../../operations/features/extension-methods.js';
import { NeededProviders } from '../../operations/features/needs-provider.js';
import { LocalFiles } from '../../operations/features/local-files.js';
import { LocalWrites } from '../../operations/features/local-writes.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';

export const EXTENSION_PROVIDERS: Provider[] = [
  ExtensionMethods,
  NeededProviders,
  ExtensionChecks,
  ExtensionCommands,
  LocalFiles,
  LocalWrites,
  provide(
    BusTransport,
    { args: DAEMON_ARGS, trust: TrustStore, peers: Peers, life: DaemonState },
    ({ args, ...deps }) => new BusTransport({ ...deps, logger: args.logger }),
  ),
  provide(
    ClusterBus,
    { args: DAEMON_ARGS, identity: MemberIdentity, transport: BusTransport },
    ({ args, ...deps }) => new ClusterBus({ ...deps, logger: args.logger }),
  ),
];
