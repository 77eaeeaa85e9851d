import { createHash, randomBytes } from 'node:crypto';
import {
  ManagementAuthenticator,
  type ApplicationUser,
  type AuthenticatorRequest,
} from '@microcluster/nest';
import { Injectable, UnauthorizedException } from '@nestjs/common';
import { DataSource, LessThan, MoreThan } from 'typeorm';
import { Session, User } from './entities.js';
import { verifyPassword } from './passwords.js';

const LIFETIME_MS = 12 * 3_600_000;
/** With this prefix, a browser accepts the cookie only from this host, over HTTPS. */
export const COOKIE = '__Host-dns-session';

/** The API and the console share these sessions. */
@Injectable()
export class Sessions {
  constructor(private readonly database: DataSource) {}

  /** @returns the new session's token */
  async logIn(name: string, password: string): Promise<string> {
    const { manager } = this.database;
    const select = { name: true, passwordHash: true };
    const user = await manager.findOne(User, { where: { name }, select });
    const isValid = await verifyPassword(password, user?.passwordHash);
    if (user === null || !isValid) throw new UnauthorizedException('Wrong name or password');

    const token = randomBytes(32).toString('base64url');
    const now = Date.now();
    await manager.delete(Session, { user: { name }, expiresAt: LessThan(now) });
    await manager.insert(Session, { tokenHash: hash(token), user, expiresAt: now + LIFETIME_MS });
    return token;
  }

  async userOf(token: string | undefined): Promise<User | undefined> {
    if (token === undefined) return undefined;
    const [session] = await this.database.manager.find(Session, {
      where: { tokenHash: hash(token), expiresAt: MoreThan(Date.now()) },
      relations: { user: true },
    });
    return session?.user;
  }

  async logOut(token: string | undefined): Promise<void> {
    await this.database.manager.delete(Session, { tokenHash: hash(token ?? '') });
  }

  /** A browser sends the cookie to every port of a host, so the console receives it too. */
  @ManagementAuthenticator()
  async authenticate({ headers }: AuthenticatorRequest): Promise<ApplicationUser | undefined> {
    const user = await this.userOf(tokenInCookie(headers.cookie));
    return user && { name: user.name, scopes: [user.role] };
  }
}

export function tokenInCookie(header = ''): string | undefined {
  return new RegExp(`(?:^|; )${COOKIE}=([^;]+)`).exec(header)?.[1];
}

export function bearerToken(header = ''): string | undefined {
  return /^Bearer (\S+)$/i.exec(header)?.[1];
}

function hash(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}
