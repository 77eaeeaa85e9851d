/** Providers of the extension API: the bus, and the methods that libraries have decorated. */
import type { Provider } from '@nestjs/common';
import { BusTransport } from '../../cluster/bus/bus-transport.js';
import { ClusterBus } from '../../cluster/bus/cluster-bus.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Peers } from '../../cluster/peers/peers.js';
import { ExtensionChecks } from '../../extension-api/extension-checks.js';
import { ExtensionCommands } from '../../extension-api/extension-commands.js';
import { ExtensionMethods } from '../../extension-api/extension-methods.js';
import { NeededProviders } from '../../extension-api/needs-provider.js';
import { LocalFiles } from '../../extension-api/local-files.js';
import { LocalWrites } from '../../extension-api/local-writes.js';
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
    { args: DAEMON_ARGS, trust: TrustStore, peers: Peers, lifecycle: DaemonState },
    ({ args, ...deps }) => new BusTransport({ ...deps, logger: args.logger }),
  ),
  provide(
    ClusterBus,
    { args: DAEMON_ARGS, identity: MemberIdentity, transport: BusTransport },
    ({ args, ...deps }) => new ClusterBus({ ...deps, logger: args.logger }),
  ),
];
