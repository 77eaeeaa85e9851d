/** Providers for this member's listeners and for its connections to other members. */
import type { Provider } from '@nestjs/common';
import { DiscoveryService, HttpAdapterHost } from '@nestjs/core';
import { Peers } from '../../cluster/peers/peers.js';
import { TrustPropagation } from '../../cluster/peers/trust-propagation.js';
import { InheritedSockets, inheritSockets } from '../../http/listeners/inherited-sockets.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { declareServers } from '../../http/servers/declare-servers.js';
import { DeclaredServers } from '../../http/servers/declared-servers.js';
import { ServerListeners } from '../../http/servers/server-listeners.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { lazyDispatcher } from '../application-adapter.js';
import { controllersIn } from '../application-classes.js';
import { provide } from './provide.js';
import { LOGGER } from './tokens.js';

export const NETWORK_PROVIDERS: Provider[] = [
  provide(InheritedSockets, { args: DAEMON_ARGS }, ({ args }) => inheritSockets(args.logger)),
  provide(
    ListenerSet,
    { args: DAEMON_ARGS, host: HttpAdapterHost, inherited: InheritedSockets, trust: TrustStore },
    ({ args, host, inherited, trust }) =>
      new ListenerSet(lazyDispatcher(host), {
        inherited,
        limits: { maxUntrustedConnections: args.maxUntrustedConnections },
        isMember: (fingerprint) => trust.byFingerprint(fingerprint) !== undefined,
        trusted: trust.connections,
      }),
  ),
  provide(
    DeclaredServers,
    { args: DAEMON_ARGS, discovery: DiscoveryService },
    ({ args, discovery }) =>
      declareServers(args.servers, controllersIn(discovery), args.preInitListenAddress),
  ),
  provide(ServerListeners, {
    args: DAEMON_ARGS,
    logger: LOGGER,
    declared: DeclaredServers,
    state: StateDirectory,
    identity: MemberIdentity,
    listeners: ListenerSet,
  }),
  provide(
    Peers,
    { args: DAEMON_ARGS, identity: MemberIdentity, trust: TrustStore },
    ({ args, identity, trust }) => new Peers(identity, trust, args, args.logger),
  ),
  provide(
    TrustPropagation,
    { trust: TrustStore, peers: Peers },
    ({ trust, peers }) => new TrustPropagation(trust, peers),
  ),
];
