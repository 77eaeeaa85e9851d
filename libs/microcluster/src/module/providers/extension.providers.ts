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
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';
import { LOGGER } from './tokens.js';

export const EXTENSION_PROVIDERS: Provider[] = [
  ExtensionMethods,
  NeededProviders,
  ExtensionChecks,
  ExtensionCommands,
  LocalFiles,
  LocalWrites,
  provide(BusTransport, {
    logger: LOGGER,
    trust: TrustStore,
    peers: Peers,
    lifecycle: DaemonState,
  }),
  provide(ClusterBus, { logger: LOGGER, identity: MemberIdentity, transport: BusTransport }),
];
