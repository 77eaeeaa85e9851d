/** Joins this daemon to an existing cluster with a join token (protocol.md, "Bootstrap and join"). */
import path from 'node:path';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { failedWith } from '../../errors/failed-with.js';
import { identifyReason } from '../../errors/hints.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { decodeJoinToken, type JoinToken } from '../../protocol/join-token.js';
import { ownIps, requireReachable } from '../../protocol/member-address.js';
import type { TokenResponse } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { parseReceivedCa } from '../../state/certificates/received-ca.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { requireUniqueKey } from '../certificates/shared-key.js';
import { runNotificationHook, type CallerDeadline } from '../hooks/hook-timeout.js';
import type { Step } from '../member/steps.js';
import type { Peers } from '../peers/peers.js';
import { announce, ANNOUNCE_TIMEOUT_MS } from './announce.js';
import { completeJoin } from './complete-join.js';
import { confirmReachable } from './confirm-reachable.js';
import {
  firstSteps,
  initializeMember,
  lastSteps,
  openToHooks,
  type Initialization,
  type InitializationDeps,
  type InitializationRequest,
} from './initialize.js';
import { JoinRequest } from './join-request.js';

export interface JoinDeps extends InitializationDeps {
  readonly args: ParsedDaemonArgs;
  readonly peers: Peers;
}

/**
 * Joins the cluster that issued `token`. Resolves when the database is open, a peer trusts this member, and the
 * `postJoin` hook has run.
 *
 * @throws the error of the failed step, after everything has been rolled back. The token can then be reused.
 */
export async function joinCluster(
  deps: JoinDeps,
  token: string,
  request: InitializationRequest,
): Promise<void> {
  const decoded = decodeJoinToken(token);
  requireReachable(Address.parse(request.address), decoded.joinAddresses, ownIps(deps.args));
  await initializeMember(deps, 'join', request, (initialization) =>
    joinSteps(deps, decoded, initialization),
  );
}

function joinSteps(
  deps: JoinDeps,
  token: JoinToken,
  initialization: Initialization,
): readonly Step[] {
  const { daemon, identity, trust, runtime, upgrades, hooks, peers, coreTables } = deps;
  const { name, address, config, signal, deadline } = initialization;
  const rolledBack = new AbortController();
  const admission = new JoinRequest(deps, token, initialization);
  const self = (): TrustedMember => ({
    name,
    address,
    certificate: identity.server.certificate,
  });
  let reached: readonly TrustedMember[] = [];
  return [
    ...firstSteps(deps, initialization),
    {
      done: 'join:admitted',
      run: () => admission.send(signal),
      undo: () => admission.withdraw(),
    },
    {
      done: 'join:certificates-stored',
      run: () => storeCertificates(deps, admission.admission),
    },
    {
      done: 'join:trust-stored',
      async run() {
        const others = admission.admission.cluster_members.filter((member) => member.name !== name);
        await trust.replace([...others, self()]);
      },
    },
    {
      done: 'join:listening',
      async run() {
        daemon.retirePreInitListener(initialization.ended);
        await runtime.openListener();
      },
    },
    {
      done: 'join:database-opened',
      async run() {
        const addresses = admission.admission.cluster_members.map((member) => member.address);
        await runtime
          .openDatabase({ kind: 'join', addresses }, signal)
          .catch(failedWith('Failed to join cluster', identifyReason));
      },
    },
    {
      done: 'join:schema-passed',
      run: () =>
        upgrades
          .passAsJoiner(name, signal, (blockedBy) => daemon.transition({ type: 'wait', blockedBy }))
          .catch(failedWith('Failed to join cluster', identifyReason)),
    },
    {
      done: 'join:pre-join-hook-run',
      async run() {
        await openToHooks(deps, initialization);
        await hooks.run('preJoin', { signal }, config);
      },
    },
    {
      done: 'join:announced',
      async run() {
        reached = await announce(peers, self());
        await confirmReachable(deps, initialization, admission.admission.trusted_member);
      },
    },
    {
      done: 'join:introduced',
      run: () => introduce(deps, reached, self(), anySignal(signal, rolledBack.signal), deadline),
      undo: () => Promise.resolve(rolledBack.abort()),
    },
    { done: 'join:hook-run', run: () => hooks.run('postJoin', { signal }, config) },
    ...lastSteps(deps, initialization, () =>
      completeJoin(coreTables, identity.server.certificate, upgrades),
    ),
  ];
}

async function storeCertificates(
  { state, identity, logger }: JoinDeps,
  admission: TokenResponse,
): Promise<void> {
  identity.cluster = {
    certificate: admission.cluster_cert,
    privateKey: admission.cluster_key,
  };
  await writeKeyPair(state.path, 'cluster', identity.cluster);
  for (const [name, pair] of Object.entries(admission.ClusterAdditionalCerts)) {
    if (path.basename(name) !== name || name.startsWith('.')) {
      throw new MicroclusterError('FAILED', {
        reason: `The cluster sent an additional certificate with the unusable name ${JSON.stringify(name)}`,
      });
    }
    const ca = parseReceivedCa(pair.ca);
    if (ca === undefined && pair.ca !== '') logger.warn({ event: 'authority-unreadable', name });
    await writeKeyPair(state.certificatesPath, name, {
      certificate: pair.cert,
      privateKey: pair.key,
      ...(ca !== undefined && { ca }),
    });
  }
  const others = [admission.trusted_member, ...admission.cluster_members];
  await requireUniqueKey(
    state,
    identity,
    others.filter((member) => member.name !== identity.name),
  );
}

/** Wakes members that are waiting for an upgrade, and runs the peers' new-member hook. Neither can fail the join. */
async function introduce(
  deps: JoinDeps,
  reached: readonly TrustedMember[],
  self: TrustedMember,
  joining: AbortSignal,
  deadline: CallerDeadline,
): Promise<void> {
  const { peers } = deps;
  await peers.notify(
    'upgrade-notice',
    (client) => client.patchDatabase({ notification: true, timeoutMs: ANNOUNCE_TIMEOUT_MS }),
    reached,
  );
  await runNotificationHook(deps, { hook: 'newMember', signal: joining, deadline }, (signal) =>
    peers.notify(
      'new-member-hook',
      (client, member) =>
        client.runHook(
          'on-new-member',
          { new_member: self },
          { target: member.name, notification: true, signal, timeoutMs: 0 },
        ),
      reached,
    ),
  );
}
