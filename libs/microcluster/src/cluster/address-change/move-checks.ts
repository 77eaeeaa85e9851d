/** Probes a mover's addresses, from this member and from the others. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { isGoPeer } from '../../client/peer-kind.js';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { isMicroclusterError } from '../../errors/microcluster-error.js';
import { sameAddress } from '../../protocol/address.js';
import {
  MOVE_CHECK_PATH,
  moveReportSchema,
  type MoveCheck,
  type MoveReport,
} from '../../protocol/member-move.js';
import { parseValue } from '../../protocol/parse-body.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { isLost } from '../../state/trust/lost-member.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { requireUsableAddress, type HostNameDeps } from '../join/host-names.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { Peers } from '../peers/peers.js';
import { reject, wait, type Finding, type Objection } from './objections.js';

export interface CheckDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly peers: Pick<Peers, 'with' | 'callEach'>;
  readonly runtime: Pick<MemberRuntime, 'isOpen' | 'opened'>;
}

/** This member's response to a check. It takes at most one probe timeout. */
export async function reportOn(
  deps: CheckDeps,
  check: MoveCheck,
  signal: AbortSignal,
): Promise<MoveReport> {
  const { args, runtime } = deps;
  const timeout = anySignal(signal, timeLimit(args.timeouts.probe));
  const [leader = '', failure, running] = await Promise.all([
    runtime.isOpen ? runtime.opened.leader(timeout).catch(() => undefined) : undefined,
    probe(deps, check.name, check.to, signal),
    isRunningElsewhere(deps, check, signal),
  ]);
  return { leader, failure, running };
}

/** Whether another daemon runs as the mover at its old address. */
export async function isRunningElsewhere(
  deps: CheckDeps,
  { name, from, to }: MoveCheck,
  signal: AbortSignal,
): Promise<boolean> {
  return !sameAddress(from, to) && (await probe(deps, name, from, signal)) === '';
}

/** Sends the check to `members`. Members that a recovery has excluded are left out. */
export async function collectFindings(
  { args, peers }: CheckDeps,
  members: readonly TrustedMember[],
  check: MoveCheck,
  signal: AbortSignal,
): Promise<Finding[]> {
  const options = { body: check, signal, timeoutMs: 2 * args.timeouts.probe };
  const replies = await peers.callEach(
    members.filter((member) => !isLost(member)),
    async (client, { address }) => {
      if (sameAddress(address, check.to)) throw new Error(`"${check.name}" has its address now`);
      const reply = await client.request('POST', MOVE_CHECK_PATH, options);
      return parseValue(moveReportSchema, reply, 'reply');
    },
  );
  return replies.map((reply): Finding => {
    const { name, address } = reply.member;
    if ('answer' in reply) return { name, address, kind: 'report', report: reply.answer };
    const { error } = reply;
    if (isGoPeer(error)) return { name, address, kind: 'unsupported' };
    if (isClientError(error, 'UNTRUSTED')) return { name, address, kind: 'untrusted' };
    return isClientError(error, 'REPLIED') && error.status === 403
      ? { name, address, kind: 'distrusts' }
      : { name, address, kind: 'silent' };
  });
}

/** Applies the conditions under which a member may join with a host name. */
export async function hostNameObjection(
  deps: HostNameDeps,
  { name, to }: MoveCheck,
  signal: AbortSignal,
): Promise<Objection | undefined> {
  try {
    await requireUsableAddress(deps, { name, address: to }, signal);
    return undefined;
  } catch (error) {
    if (!isMicroclusterError(error)) throw error;
    return error.reason === 'LITERAL_ADDRESS_REQUIRED'
      ? reject(error.message)
      : wait(error.message);
  }
}

/**
 * All members present the same certificate, so only the response shows which one listens at an address.
 *
 * @returns why the member `name` does not run at `address`, or `''` if it does
 */
async function probe(
  { args, peers }: CheckDeps,
  name: string,
  address: string,
  signal: AbortSignal,
): Promise<string> {
  try {
    const options = { signal, timeoutMs: args.timeouts.probe };
    const found = await peers.with(address, (client) => client.serverInfo(options));
    return found.name === name && sameAddress(found.address, address)
      ? ''
      : `${address} leads to "${found.name}" at ${found.address}`;
  } catch (error) {
    return errorMessage(error);
  }
}
