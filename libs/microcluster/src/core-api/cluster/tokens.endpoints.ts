/**
 * Issues and lists join tokens on the control socket and the management server. Any trusted client can revoke one
 * (protocol.md, "Join token").
 */
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { requireOwnerHas } from '../../auth/credentials/decide-grant.js';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { encodeTokenOf } from '../../cluster/join/encode-token.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { ConsistencyCheck } from '../../cluster/records/consistency-check.js';
import { checkField } from '../../errors/field-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CLUSTER_LISTENERS } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { millisecondsOf } from '../../protocol/duration.js';
import { generateTokenSecret } from '../../protocol/join-token.js';
import { parseName } from '../../protocol/member-name.js';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import { tokenRecordsSchema, tokenRequestSchema } from '../../protocol/schemas.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { zeroTime } from '../../protocol/time.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';

const REVOKE = {
  scope: 'members',
  audit: 'join-token.revoke',
  doc: { summary: 'Revoke a join token' },
};

@Injectable()
export class TokensEndpoints {
  constructor(
    private readonly coreTables: CoreTables,
    private readonly identity: MemberIdentity,
    private readonly trust: TrustStore,
    private readonly runtime: MemberRuntime,
    private readonly consistency: ConsistencyCheck,
    private readonly clock: ClusterClock,
    private readonly scopes: ScopeCatalog,
  ) {}

  @CoreRoute('POST', '/core/control/tokens', {
    scope: 'members',
    audit: 'join-token.create',
    doc: { summary: 'Issue a join token', body: tokenRequestSchema, reply: z.string() },
  })
  async issue({ body, actor, signal, audit }: CoreRequest): Promise<string> {
    const request = parseValue(tokenRequestSchema, body, 'TokenRequest');
    const name = checkField('name', () => parseName('Token', request.name));
    audit({ target: name });
    if (this.runtime.opened.name !== 'dqlite') {
      throw new MicroclusterError('ENGINE_HAS_NO_PEERS', {});
    }
    await this.consistency.require(signal);
    const now = this.clock.now();
    const secret = generateTokenSecret();
    const expiresAt = expiry(now, request.expire_after);
    const token = { name, secret, expiresAt, anyName: request.any_name === true };
    await this.coreTables.write(async ({ tokens, users }) => {
      await requireOwnerHas(this.scopes, users, actor, ['members']);
      await tokens.issue(token, now, actor.owner?.id);
    });
    return this.tokenFor(secret);
  }

  @CoreRoute('GET', '/core/control/tokens', {
    scope: 'members',
    doc: { summary: 'List the join tokens', reply: tokenRecordsSchema },
  })
  async list() {
    const stored = await this.coreTables.read(({ tokens }) => tokens.list(this.clock.now()));
    return encodeValue(
      tokenRecordsSchema,
      stored.map(({ name, secret, expiresAt, anyName }) => ({
        name,
        token: this.tokenFor(secret),
        expires_at: expiresAt ?? zeroTime(),
        ...(anyName === true && { any_name: true }),
      })),
    );
  }

  @CoreRoute('DELETE', '/core/control/tokens/{name}', REVOKE)
  @CoreRoute('DELETE', '/core/1.0/tokens/{name}', { ...REVOKE, listeners: CLUSTER_LISTENERS })
  async revoke({ params }: CoreRequest): Promise<void> {
    await this.coreTables.write(({ tokens }) => tokens.revoke(params['name'] ?? ''));
  }

  private tokenFor(secret: string): string {
    return encodeTokenOf({ identity: this.identity, trust: this.trust }, secret);
  }
}

/** `after` is in nanoseconds. With 0 the token never expires, and with a negative value it has already expired. */
function expiry(now: Date, after: bigint): Date | undefined {
  return after === 0n ? undefined : new Date(now.getTime() + millisecondsOf(after));
}
