/** Sets and clears the cluster's virtual address in the database, and keeps this member's copy current. */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { isGoPeer } from '../../client/peer-kind.js';
import type { DaemonState } from '../../cluster/member/daemon-state.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { Peers } from '../../cluster/peers/peers.js';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import { checkField, inField } from '../../errors/field-error.js';
import { isInvalidValueError } from '../../errors/invalid-value-error.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { ownIps, ownMacs } from '../../protocol/member-address.js';
import { parseValue } from '../../protocol/parse-body.js';
import { withoutMapping } from '../../protocol/trusted-proxies.js';
import {
  ADDRESS_CHECK_PATH,
  ADDRESS_REFRESH_PATH,
  addressCheckSchema,
} from '../../protocol/virtual-address.js';
import type { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { parseVirtualIp, rejectSharedAddress } from '../../settings/virtual-address-settings.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { findInterface } from './find-interface.js';
import { findProgram, ipsOf } from './machine.js';
import { findNeighbor } from './neighbor.js';

/** The timeout of a read, and of a request to another member, in milliseconds. It covers an election. */
const TIMEOUT_MS = 5_000;

export interface ClusterAddressDeps {
  readonly args: Pick<ParsedDaemonArgs, 'witness' | 'logger'>;
  readonly effective: Pick<EffectiveVirtualAddress, 'save' | 'ofCluster'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'address'>;
  readonly lifecycle: Pick<DaemonState, 'name' | 'onTransition'>;
  readonly runtime: Pick<MemberRuntime, 'onRound'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly peers: Pick<Peers, 'others' | 'callEach'>;
}

export class ClusterAddress {
  private readonly loop = new BackgroundLoop({
    round: (signal) => this.copyFromDatabase(signal),
    onError: (error) => this.deps.args.logger.warn({ event: 'virtual-address-not-saved', error }),
  });

  constructor(private readonly deps: ClusterAddressDeps) {
    deps.lifecycle.onTransition(({ name }) => {
      if (name === 'ready' || name === 'not-initialised') this.loop.wake();
      if (name === 'stopping') void this.loop.stop();
    });
    // A member that has missed a notification catches up here.
    deps.runtime.onRound(async () => this.loop.wake());
  }

  read(signal: AbortSignal): Promise<string | undefined> {
    const options = {
      signal,
      deadlineMs: TIMEOUT_MS,
      direct: true,
      consistency: 'leader',
    } as const;
    return this.deps.coreTables.read(({ virtualAddress }) => virtualAddress.read(), options);
  }

  /**
   * Checks an address with all members that respond.
   *
   * @param client the IP of the administrator's computer, or any other text if the request is local
   * @returns the canonical IP
   * @throws an error with the status 400 if it is in use or a member could not hold it, or 409 if a member needs an upgrade
   */
  async check(text: string, client: string, signal: AbortSignal): Promise<string> {
    const { identity, peers, effective } = this.deps;
    const address = checkField('address', () => parseVirtualIp(text));
    const ips = await ipsOf([identity.address, ...peers.others().map((member) => member.address)]);
    checkField('address', () => rejectSharedAddress(address, ips));
    const reject = (member: string, objection: string): Error =>
      inField('address', badRequest(`On ${member}: ${objection}`));
    const own = await this.objectionTo(address);
    if (own !== null) throw reject(identity.name, own);
    const inUse = (owner: string): Error =>
      inField('address', badRequest(`The virtual address ${address} belongs to ${owner}`));
    const isNew = address !== effective.ofCluster && !ownIps().includes(address);
    const clientIp = Address.tryParse(client, { defaultPort: 1 })?.hostname ?? '';
    if (isNew && withoutMapping(clientIp) === address) {
      throw inUse(
        'the computer that sent this request, which would lose its connection; choose an unused address',
      );
    }
    const options = { body: { address }, signal, timeoutMs: TIMEOUT_MS };
    const [replies, neighbor] = await Promise.all([
      peers.callEach(peers.others(), (peer) => peer.request('POST', ADDRESS_CHECK_PATH, options)),
      isNew ? this.neighborAt(address, signal) : undefined,
    ]);
    signal.throwIfAborted();
    let isForeign = neighbor !== undefined && !ownMacs().includes(neighbor);
    for (const { member, ...reply } of replies) {
      if ('answer' in reply) {
        const { objection, macs } = parseValue(
          addressCheckSchema,
          reply.answer,
          'check of the address',
        );
        if (objection !== null) throw reject(member.name, objection);
        // A member may hold the address, or have just released it.
        isForeign &&= macs.every((mac) => mac !== neighbor);
      } else if (isGoPeer(reply.error)) {
        const reason = `${member.name} is a Go member, which has no virtual address; upgrade it first, or set MICROCLUSTER_VIRTUAL_ADDRESS on each machine`;
        throw new MicroclusterError('CONFLICT', { reason });
      }
    }
    if (!isForeign) return address;
    throw inUse(
      `another device (${neighbor}); choose an unused address, or disconnect that device and retry in a minute`,
    );
  }

  /** Sends nothing if a witness is outside the address's network. */
  private async neighborAt(address: string, signal: AbortSignal): Promise<string | undefined> {
    try {
      const ip = await findProgram('ip', 'iproute2', process.env);
      await findInterface(ip, address);
      return await findNeighbor(ip, address, signal);
    } catch (error) {
      if (isInvalidValueError(error)) return undefined;
      throw error;
    }
  }

  /** Why this machine could not hold the address, or `null`. A witness never holds it, and may be in any network. */
  async objectionTo(address: string): Promise<string | null> {
    if (this.deps.args.witness) return null;
    try {
      await findInterface(await findProgram('ip', 'iproute2', process.env), address);
      return null;
    } catch (error) {
      if (isInvalidValueError(error)) return error.message;
      throw error;
    }
  }

  /**
   * Stores the address, or clears it. Call {@link announce} afterwards.
   *
   * @param address the result of {@link check}
   */
  write(address: string | undefined): Promise<void> {
    return this.deps.coreTables.write(({ virtualAddress }) => virtualAddress.write(address), {
      idempotent: true,
    });
  }

  /** Makes this member and the members that respond read the address again. Never rejects. */
  async announce(): Promise<void> {
    const { peers } = this.deps;
    await Promise.all([
      this.refresh(),
      peers.callEach(peers.others(), (client) =>
        client.request('POST', ADDRESS_REFRESH_PATH, { timeoutMs: TIMEOUT_MS }),
      ),
    ]);
  }

  /** Updates this member's copy with a read that begins after this call. Never rejects. */
  refresh(): Promise<void> {
    this.loop.wake();
    return this.loop.settled();
  }

  /** Only a successful read or a reset changes the copy. */
  private async copyFromDatabase(signal: AbortSignal): Promise<void> {
    const { lifecycle, effective } = this.deps;
    if (lifecycle.name === 'not-initialised') return effective.save(undefined);
    // Ignore the error. The health checks and the doctor report why the database is unavailable.
    const address = await this.read(signal).catch(() => null);
    if (address === null) return;
    await effective.save(address === undefined ? undefined : parseVirtualIp(address));
  }
}
