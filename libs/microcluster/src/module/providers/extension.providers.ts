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
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';

export const EXTENSION_PROVIDERS: Provider[] = [
  ExtensionMethods,
  NeededProviders,
  ExtensionChecks,
  ExtensionCommands,
  LocalFiles,
  {
    provide: BusTransport,
    inject: [DAEMON_ARGS, TrustStore, Peers, DaemonState],
    useFactory: (args: ParsedDaemonArgs, trust: TrustStore, peers: Peers, life: DaemonState) =>
      new BusTransport({ trust, peers, life, logger: args.logger }),
  },
  {
    provide: ClusterBus,
    inject: [DAEMON_ARGS, MemberIdentity, BusTransport],
    useFactory: (args: ParsedDaemonArgs, identity: MemberIdentity, transport: BusTransport) =>
      new ClusterBus({ transport, identity, logger: args.logger }),
  },
];
