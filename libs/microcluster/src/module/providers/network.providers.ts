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
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { lazyDispatcher } from '../application-adapter.js';
import { controllersIn } from '../application-classes.js';

export const NETWORK_PROVIDERS: Provider[] = [
  {
    provide: InheritedSockets,
    inject: [DAEMON_ARGS],
    useFactory: (args: ParsedDaemonArgs) => inheritSockets(args.logger),
  },
  {
    provide: ListenerSet,
    inject: [DAEMON_ARGS, HttpAdapterHost, InheritedSockets, TrustStore],
    useFactory: (
      args: ParsedDaemonArgs,
      host: HttpAdapterHost,
      inherited: InheritedSockets,
      trust: TrustStore,
    ) =>
      new ListenerSet(lazyDispatcher(host), {
        inherited,
        limits: { maxUntrustedConnections: args.maxUntrustedConnections },
        isMember: (fingerprint) => trust.byFingerprint(fingerprint) !== undefined,
        trusted: trust.connections,
      }),
  },
  {
    provide: DeclaredServers,
    inject: [DAEMON_ARGS, DiscoveryService],
    useFactory: (args: ParsedDaemonArgs, discovery: DiscoveryService) =>
      declareServers(args.servers, controllersIn(discovery), args.preInitListenAddress),
  },
  {
    provide: ServerListeners,
    inject: [DAEMON_ARGS, DeclaredServers, StateDirectory, MemberIdentity, ListenerSet],
    useFactory: (
      args: ParsedDaemonArgs,
      declared: DeclaredServers,
      state: StateDirectory,
      identity: MemberIdentity,
      listeners: ListenerSet,
    ) => new ServerListeners({ args, declared, state, identity, listeners, logger: args.logger }),
  },
  {
    provide: Peers,
    inject: [DAEMON_ARGS, MemberIdentity, TrustStore],
    useFactory: (args: ParsedDaemonArgs, identity: MemberIdentity, trust: TrustStore) =>
      new Peers(identity, trust, args, args.logger),
  },
  {
    provide: TrustPropagation,
    inject: [TrustStore, Peers],
    useFactory: (trust: TrustStore, peers: Peers) => new TrustPropagation(trust, peers),
  },
];
