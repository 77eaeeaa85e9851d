import type { IncomingMessage } from 'node:http';
import {
  Injectable,
  UnauthorizedException,
  type CanActivate,
  type ExecutionContext,
} from '@nestjs/common';
import { bearerToken, Sessions } from './sessions.js';

/** Lets viewers read, and administrators write. It ignores the cookie, so another site cannot forge a request. */
@Injectable()
export class SessionGuard implements CanActivate {
  constructor(private readonly sessions: Sessions) {}

  async canActivate(context: ExecutionContext): Promise<boolean> {
    const { method, headers } = context.switchToHttp().getRequest<IncomingMessage>();
    const user = await this.sessions.userOf(bearerToken(headers.authorization));
    if (user === undefined) {
      throw new UnauthorizedException(
        'Get a token from POST /session, and send it as a bearer token',
      );
    }
    return user.role === 'admin' || method === 'GET';
  }
}
