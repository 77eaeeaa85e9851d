/** An application with built-in users and protected routes, and a client that sends it requests without sockets. */
import { ConsoleModule } from '@microcluster/console';
import {
  AllowUntrusted,
  CoreApi,
  CurrentActor,
  MANAGEMENT_LISTENER,
  ManagementAuthenticator,
  MicroclusterModule,
  RequireScope,
  ServeUnix,
  type Actor,
  type IdentifiedActor,
} from '@microcluster/nest';
import type { TestMember } from '@microcluster/testing';
import { ConflictException, Controller, Delete, Get, Module, Post, Put, Sse } from '@nestjs/common';
import { interval, map } from 'rxjs';

export const PASSWORD = 'correct horse battery';
export const NEW_PASSWORD = 'staple völlig anders';

@Controller('things')
@RequireScope('things:write')
class ThingsController {
  @Get()
  @RequireScope('things:read')
  list(@CurrentActor() { kind, name }: Actor): object {
    return { kind, name };
  }

  @Get('identity')
  identity(@CurrentActor() { identity }: IdentifiedActor): string {
    return identity;
  }

  @Sse('events')
  events() {
    return interval(50).pipe(map((data) => ({ data })));
  }

  @Get('open')
  @RequireScope('public')
  open(): string {
    return 'open';
  }

  @Put(':id')
  put(): object {
    return {};
  }

  @Post('search')
  @RequireScope('authenticated', { audit: false })
  search(): object {
    return {};
  }

  @Delete(':id')
  @RequireScope('things:write', { audit: 'thing.delete' })
  delete(): never {
    throw new ConflictException('secret detail');
  }
}

@Controller('inherited')
class InheritingController extends ThingsController {
  @Get('added')
  added(): object {
    return {};
  }
}

@Controller('unprotected')
class UnprotectedController {
  @Get()
  read(@CurrentActor() actor: Actor): Actor {
    return actor;
  }
}

@CoreApi()
@ServeUnix()
@AllowUntrusted()
@Controller('1.0/things')
class CoreThingsController {
  @Get()
  @RequireScope('things:read')
  list(@CurrentActor() { kind }: Actor): string {
    return kind;
  }
}

class ProxyLogin {
  @ManagementAuthenticator()
  authenticate({ headers }) {
    return headers['x-forwarded-user'] && { name: 'proxied', scopes: ['admin'] };
  }
}

/** It has neither a management server nor users. */
@Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      servers: { web: { public: true, tls: false, serverConfig: { address: '127.0.0.1:8080' } } },
    }),
    MicroclusterModule.forManagement({
      scopes: {
        'things:read': { description: 'Read things', preset: 'viewer' },
        'things:write': { description: 'Change things' },
      },
    }),
  ],
  controllers: [
    ThingsController,
    InheritingController,
    UnprotectedController,
    CoreThingsController,
  ],
  providers: [ProxyLogin],
})
export class ProtectedApplication {}

@Module({
  imports: [
    ProtectedApplication,
    ConsoleModule.forRoot({ address: 'http://127.0.0.1:8444', users: true }),
  ],
})
export class UsersApplication {}

let clients = 0;

export class Client {
  constructor(readonly member: TestMember) {}

  /** Sends `METHOD PATH` to the management server, or to the public server if the path is not under `/core`. */
  send(token: string | undefined, route: string, payload?: object, remoteAddress?: string) {
    const [method, url] = route.split(' ');
    return this.member.inject({
      listener: url.startsWith('/core') ? MANAGEMENT_LISTENER : 'web',
      method: method as 'GET',
      url,
      payload,
      headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
      // A new address for each request keeps one test's failures from limiting another.
      remoteAddress: remoteAddress ?? `10.0.${++clients >> 8}.${clients % 256}`,
    });
  }

  async status(...request: Parameters<Client['send']>): Promise<number> {
    return (await this.send(...request)).statusCode;
  }

  /** @throws unless the request succeeds */
  async metadata(...request: Parameters<Client['send']>) {
    const response = await this.send(...request);
    if (response.statusCode !== 200) throw new Error(response.body);
    return response.json().metadata;
  }

  /** Sends a request to the control socket. */
  local(route: string, body?: object) {
    const [method, path] = route.split(' ');
    return this.member.client.request(method as 'GET', path, { body });
  }

  async logIn(name: string, password = PASSWORD): Promise<string> {
    return (await this.metadata(undefined, 'POST /core/1.0/sessions', { name, password })).token;
  }

  /** @returns a session of the new user */
  async addUser(name: string, ...scopes: string[]): Promise<string> {
    await this.local('POST /core/1.0/users', { name, scopes, password: PASSWORD });
    return this.logIn(name);
  }

  async createToken(issuer: string, name: string, ...scopes: string[]): Promise<string> {
    return (await this.metadata(issuer, 'POST /core/1.0/api-tokens', { name, scopes })).token;
  }

  /** @returns the session of a login link */
  async invite(issuer: string, ...scopes: string[]): Promise<string> {
    const link = { name: 'guest', scopes };
    const { code } = await this.metadata(issuer, 'POST /core/control/login-links', link);
    return (await this.metadata(undefined, 'POST /core/1.0/sessions', { code })).token;
  }

  /** What each credential was granted, or the status with which it is rejected. */
  grantsOf(...tokens: string[]): Promise<(string | number)[]> {
    const grants = tokens.map(async (token) => {
      const response = await this.send(token, 'GET /core/1.0/sessions/current');
      return response.json().metadata?.granted.join() ?? response.statusCode;
    });
    return Promise.all(grants);
  }

  /** An actor's audit entries, oldest first. */
  async auditOf(actor: string): Promise<string[]> {
    const { entries } = await this.local(`GET /core/1.0/audit?actor=${actor}`);
    return entries
      .map(({ action, target, outcome, detail }) => [action, target, outcome, detail])
      .map((fields) => fields.filter(Boolean).join(' | '))
      .toReversed();
  }
}
