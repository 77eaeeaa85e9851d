/** The requests that members send each other about credentials. None of them needs a quorum. */
import { z } from 'zod';
import { isGoPeer } from '../../client/peer-kind.js';
import { PeerRoundRobin } from '../../cluster/peers/peer-round-robin.js';
import type { Peers } from '../../cluster/peers/peers.js';
import { revocationSchema, type Revocation } from '../../database/tables/credentials-tables.js';
import { isClientError } from '../../errors/client-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { parseValue } from '../../protocol/parse-body.js';
import { sessionClaimsSchema } from './session-claims.js';

export const MEMBER_SESSIONS_PATH = '/core/internal/sessions';
export const REVOCATIONS_PATH = '/core/internal/revocations';
export const REDEMPTIONS_PATH = '/core/internal/redemptions';

/** A member that does not respond within this many milliseconds is skipped. */
const OPTIONAL_TIMEOUT_MS = 2_000;
const REDEMPTION_TIMEOUT_MS = 10_000;
/** Any client can cause a redemption, and each opens a connection that the other member trusts and does not limit. */
const MAX_CONCURRENT_REDEMPTIONS = 16;

export const memberSessionsSchema = z.object({
  management_url: z.string().nullable(),
  sessions: z.array(sessionClaimsSchema),
});
export type MemberSessions = z.output<typeof memberSessionsSchema>;

/** An empty list means that the API tokens or the users have changed. */
export const revocationsSchema = z.object({ sessions: z.array(revocationSchema) });

export const redemptionSchema = z.object({ secret: z.string() });

export class CredentialPeers {
  /** The management URLs that the current members last reported. */
  private urls: ReadonlyMap<string, string> = new Map();
  private redemptions = 0;
  private readonly roundRobin = new PeerRoundRobin();

  constructor(private readonly peers: Pick<Peers, 'others' | 'callEach' | 'with'>) {}

  /** Sends revocations to the members that respond. The others read them from the database later. */
  async notify(sessions: readonly Revocation[], signal: AbortSignal): Promise<void> {
    const options = { body: { sessions }, signal, timeoutMs: OPTIONAL_TIMEOUT_MS };
    await this.peers.callEach(this.peers.others(), (client) =>
      client.request('POST', REVOCATIONS_PATH, options),
    );
  }

  /** Sends revocations to the next few members that have not confirmed them. Call it in each round without a quorum. */
  async spread(sessions: readonly Revocation[], signal: AbortSignal): Promise<void> {
    const options = { body: { sessions }, signal, timeoutMs: OPTIONAL_TIMEOUT_MS };
    const members = this.roundRobin.next(sessions.map(({ id }) => id).join(), this.peers.others());
    const replies = await this.peers.callEach(members, (client) =>
      client.request('POST', REVOCATIONS_PATH, options),
    );
    for (const reply of replies) if ('answer' in reply) this.roundRobin.complete(reply.member.name);
  }

  /** The sessions and the management URL of each other member; `undefined` for a member that does not respond. */
  async survey(signal: AbortSignal): Promise<Map<string, MemberSessions | undefined>> {
    const options = { signal, timeoutMs: OPTIONAL_TIMEOUT_MS };
    const replies = await this.peers.callEach(this.peers.others(), (client) =>
      client.request('GET', MEMBER_SESSIONS_PATH, options).then(
        (reply) => parseValue(memberSessionsSchema, reply, 'list of sessions'),
        (error: unknown) => {
          if (!isGoPeer(error)) throw error;
          return { management_url: null, sessions: [] };
        },
      ),
    );
    return new Map(replies.map((it) => [it.member.name, 'answer' in it ? it.answer : undefined]));
  }

  /** The management URLs of the other members. A member that is restarting keeps the URL that it reported before. */
  async managementUrls(signal: AbortSignal): Promise<ReadonlyMap<string, string>> {
    const found = [...(await this.survey(signal))].flatMap(([name, reply]) => {
      const url = reply === undefined ? this.urls.get(name) : reply.management_url;
      return typeof url === 'string' ? [[name, url] as const] : [];
    });
    this.urls = new Map(found);
    return this.urls;
  }

  /**
   * Redeems a login code or a ticket on the member that issued it.
   *
   * @returns `undefined` if `issuer` is not another member, or does not know the secret
   * @throws MicroclusterError `UNAVAILABLE` if that member does not respond
   */
  async redeem<T>(
    issuer: string,
    secret: string,
    schema: z.ZodType<T>,
    signal: AbortSignal,
  ): Promise<T | undefined> {
    const member = this.peers.others().find(({ name }) => name === issuer);
    if (member === undefined) return undefined;
    if (this.redemptions >= MAX_CONCURRENT_REDEMPTIONS) {
      const reason = `This member is forwarding too many codes; retry, or open the link on "${issuer}" itself`;
      throw new MicroclusterError('UNAVAILABLE', { reason });
    }
    this.redemptions += 1;
    const options = { body: { secret }, signal, timeoutMs: REDEMPTION_TIMEOUT_MS };
    try {
      const reply = await this.peers.with(member.address, (client) =>
        client.request('POST', REDEMPTIONS_PATH, options),
      );
      return parseValue(schema, reply, 'redemption');
    } catch (error) {
      if (isClientError(error, 'REPLIED') && error.status === 404) return undefined;
      // The cause is left out, because it has the member's address and the caller is not authenticated.
      throw new MicroclusterError('UNAVAILABLE', {
        reason: `Only "${issuer}" can redeem this code, and it does not respond; get a new one from a member that is running, for example with \`microctl console\``,
      });
    } finally {
      this.redemptions -= 1;
    }
  }
}
