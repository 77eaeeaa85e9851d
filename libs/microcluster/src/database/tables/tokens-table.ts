/** The table `core_token_records`: join tokens that can still be used (protocol.md, "Tables"). */
import { z } from 'zod';
import { isZeroTime } from '../../protocol/time.js';
import type { SqlExecutor, SqlInput } from '../../settings/schema-update.js';
import { tokenExists, tokenExpired, tokenInUse, tokenNotFound } from '../sql/database-errors.js';
import { decodeTime, encodeTime } from '../sql/sql-time.js';
import { AnyNameTokensTable } from './any-name-tokens-table.js';
import { MembersTable, PENDING } from './members-table.js';
import { ReservationsTable } from './reservations-table.js';
import { TokenOwnersTable } from './token-owners-table.js';

/** A stored join token. The token string that the operator receives is derived from it (protocol.md, "Join token"). */
export interface StoredToken {
  readonly name: string;
  /** 32 random bytes as hex. */
  readonly secret: string;
  /** `undefined` if the token never expires. */
  readonly expiresAt: Date | undefined;
  /** Whether the joining member may choose its name. Otherwise it must be called {@link name}. Default `false`. */
  readonly anyName?: boolean;
}

/** What a reserved token allows the joining member to do. */
export interface ReservedToken {
  /** The name that the token was issued for. */
  readonly name: string;
  /** Whether the same certificate had already reserved this token, which means that the request is a retry. */
  readonly again: boolean;
  /** Whether the member's name may differ from the token's. */
  readonly anyName: boolean;
}

const rowSchema = z
  .object({ id: z.coerce.number(), name: z.string(), secret: z.string(), expiry_date: z.unknown() })
  .transform((row) => ({
    id: row.id,
    name: row.name,
    secret: row.secret,
    expiresAt: decodeTime(row.expiry_date),
  }));

/**
 * Stores join tokens and tracks their use.
 *
 * When a joining member presents a token, the token is *reserved*: it moves to the reservations table, bound to that
 * member's certificate. No member, including a Go member, can then accept it a second time. The token becomes usable
 * again only through {@link release}, when the member rolls back its join. Every other outcome deletes it.
 *
 * Every method runs in the transaction of `executor`, which must exclude other writers.
 */
export class TokensTable {
  private readonly reservations: ReservationsTable;
  private readonly members: MembersTable;
  private readonly anyName: AnyNameTokensTable;
  private readonly owners: TokenOwnersTable;

  constructor(private readonly executor: SqlExecutor) {
    this.anyName = new AnyNameTokensTable(executor);
    this.owners = new TokenOwnersTable(executor);
    this.reservations = new ReservationsTable(executor);
    this.members = new MembersTable(executor);
  }

  /**
   * Stores a new token. It replaces an expired one of the same name.
   *
   * @param owner the ID of the built-in user with whom the token ends
   * @throws MicroclusterError 409 if the name is taken
   */
  async issue(token: StoredToken, now: Date, owner?: string): Promise<void> {
    const [old] = await this.select('WHERE name = ?', [token.name]);
    if (old !== undefined && !isExpired(old, now)) throw tokenExists(token.name);
    await this.executor.execute('DELETE FROM core_token_records WHERE name = ?', [token.name]);
    await this.insert(token);
    const known = [...(await this.select('')), ...(await this.reservations.list())];
    for (const table of [this.anyName, this.owners])
      await table.keepOnly(known.map(({ secret }) => secret));
    if (token.anyName === true) await this.anyName.add(token.secret);
    if (owner !== undefined) await this.owners.add(token.secret, owner);
  }

  /** The usable tokens, ordered by secret. Excludes expired and reserved tokens. */
  async list(now: Date): Promise<StoredToken[]> {
    const rows = await this.select('ORDER BY secret');
    const anyName = await this.anyName.secrets();
    return rows
      .filter((token) => !isExpired(token, now))
      .map(({ name, secret, expiresAt }) => ({
        name,
        secret,
        expiresAt,
        ...(anyName.has(secret) && { anyName: true }),
      }));
  }

  /**
   * A cheap check, for unauthenticated clients, that a token or a reservation has this secret. {@link reserve} may
   * still find the token spent. It needs no transaction.
   *
   * @throws MicroclusterError 404 if there is no such token, the same error as from {@link reserve}
   */
  async requireIssued(secret: string): Promise<void> {
    if ((await this.select('WHERE secret = ?', [secret])).length > 0) return;
    if ((await this.reservations.bySecret(secret)) === undefined) throw tokenNotFound();
  }

  /**
   * Deletes a token, even a reserved one. A join in progress may still succeed, but the token cannot become usable
   * again.
   *
   * @throws MicroclusterError 404 if no token has this name
   */
  async revoke(name: string): Promise<void> {
    const { affected } = await this.executor.execute(
      'DELETE FROM core_token_records WHERE name = ?',
      [name],
    );
    const reserved = await this.reservations.removeByName(name);
    if (affected === 0 && !reserved) throw tokenNotFound();
  }

  /** Like {@link revoke}, for all tokens that the user with the ID `owner` has issued. */
  async revokeIssuedBy(owner: string): Promise<void> {
    for (const { id } of await this.owners.issuedBy(owner, await this.select('')))
      await this.executor.execute('DELETE FROM core_token_records WHERE id = ?', [id]);
    for (const { certificate } of await this.owners.issuedBy(owner, await this.reservations.list()))
      await this.reservations.removeByCertificate(certificate);
  }

  /**
   * Reserves the token with `secret` for the joining member with `certificate`. Insert that member's `PENDING` row in
   * the same transaction, because the reservation lasts only as long as the row.
   *
   * @param certificate the member certificate as PEM, exactly as the member's row stores it
   * @throws MicroclusterError 404 if the token is unknown or spent, 403 if it has expired, and 409 if another joining
   * member is using it
   */
  async reserve(secret: string, certificate: string, now: Date): Promise<ReservedToken> {
    const anyName = (await this.anyName.secrets()).has(secret);
    const [token] = await this.select('WHERE secret = ?', [secret]);
    if (token !== undefined) {
      if (isExpired(token, now)) throw tokenExpired();
      await this.reservations.removeByCertificate(certificate);
      await this.executor.execute('DELETE FROM core_token_records WHERE id = ?', [token.id]);
      await this.reservations.insert({ ...token, certificate, reservedAt: now });
      return { name: token.name, again: false, anyName };
    }
    const reservation = await this.reservations.bySecret(secret);
    if (reservation === undefined) throw tokenNotFound();
    const holder = await this.members.byCertificate(reservation.certificate);
    // Reject the token if the row is missing. A member that does not know about reservations has removed the joiner.
    if (holder === undefined || holder.role !== PENDING) throw tokenNotFound();
    if (holder.certificate !== certificate) throw tokenInUse(reservation.name);
    if (isExpired(reservation, now)) throw tokenExpired();
    return { name: reservation.name, again: true, anyName };
  }

  /** Deletes the token reserved for `certificate`, because its member has joined or was removed. Idempotent. */
  async confirm(certificate: string): Promise<void> {
    await this.reservations.removeByCertificate(certificate);
  }

  /**
   * Makes the token reserved for `certificate` usable again, at the request of the joining member. The token is deleted
   * instead if a newer token has its name. Idempotent.
   *
   * @returns whether there was a reservation, which means that the join was incomplete
   * @throws Error if the member's row still exists. Remove it first in the same transaction, or the token would admit
   * two members.
   */
  async release(certificate: string): Promise<boolean> {
    if ((await this.members.byCertificate(certificate)) !== undefined) {
      throw new Error(
        'Cannot release a token while its member is still in the member table; remove that row first',
      );
    }
    const reservation = await this.reservations.byCertificate(certificate);
    if (reservation === undefined) return false;
    await this.reservations.removeByCertificate(certificate);
    const successors = await this.select('WHERE name = ?', [reservation.name]);
    if (successors.length === 0) await this.insert(reservation);
    return true;
  }

  /**
   * Reconciles the reservations with the member table, regardless of which member changed it. A member with a heartbeat
   * has joined, a member without a row was removed, and any other is still joining. The role is no evidence: a member
   * gets one as soon as it is in dqlite, while its join can still fail.
   */
  async reconcile(): Promise<void> {
    for (const { certificate } of await this.reservations.list()) {
      const holder = await this.members.byCertificate(certificate);
      if (holder === undefined || !isZeroTime(holder.heartbeat)) await this.confirm(certificate);
    }
  }

  /** Deletes the tokens whose expiry time `isObsolete` accepts. A reserved token is checked when it is used. */
  async purgeExpired(isObsolete: (expiresAt: number) => boolean): Promise<void> {
    const rows = await this.select('WHERE expiry_date IS NOT NULL');
    const expired = rows
      .filter(({ expiresAt }) => expiresAt !== undefined && isObsolete(expiresAt.getTime()))
      .map((token) => token.id);
    if (expired.length === 0) return;
    // The times are compared in code, because members write the same instant with different UTC offsets.
    await this.executor.execute(
      'DELETE FROM core_token_records WHERE id IN (SELECT value FROM json_each(?))',
      [JSON.stringify(expired)],
    );
  }

  private async insert(token: StoredToken): Promise<void> {
    await this.executor.execute(
      'INSERT INTO core_token_records (name, secret, expiry_date) VALUES (?, ?, ?)',
      [
        token.name,
        token.secret,
        token.expiresAt === undefined ? null : encodeTime(token.expiresAt),
      ],
    );
  }

  private async select(clause: string, params: readonly SqlInput[] = []) {
    const rows = await this.executor.query(
      `SELECT id, name, secret, expiry_date FROM core_token_records ${clause}`,
      params,
    );
    return rows.map((row) => rowSchema.parse(row));
  }
}

function isExpired(token: Pick<StoredToken, 'expiresAt'>, now: Date): boolean {
  return token.expiresAt !== undefined && token.expiresAt.getTime() <= now.getTime();
}
