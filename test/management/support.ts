/** A client of a management server that verifies its certificate, and an application that uses the extension API. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import type { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Controller, Get, Injectable, Module, type INestApplication } from '@nestjs/common';
import { ConsoleModule } from '@microcluster/console';
import {
  AllowUntrusted,
  CliCommand,
  CliGroup,
  ClusterState,
  CoreApi,
  ManagementAuthenticator,
  ManagementRoute,
  ManagementServer,
  MemberRoute,
  MicroclusterModule,
  ServeUnix,
  type ApplicationUser,
  type AuthenticatorRequest,
  type ManagementRequest,
} from '@microcluster/nest';
import { inject } from '@microcluster/testing';

@Controller('1.0/open')
@CoreApi()
@ServeUnix()
class OpenController {
  @Get()
  @AllowUntrusted()
  read(): string {
    return 'application';
  }
}

@Controller('public')
class PublicController {
  @Get()
  read(): string {
    return 'application';
  }
}

@Injectable()
@CliGroup('volumes', 'Manage volumes')
class Volumes {
  constructor(private readonly cluster: ClusterState) {}

  /** The cookie `user=NAME:GRANT` logs in, and `user=broken` fails. */
  @ManagementAuthenticator()
  authenticate({ headers }: AuthenticatorRequest): ApplicationUser | undefined {
    if (headers.cookie === 'user=broken') throw new Error('secret detail');
    const [, name, grant] = /^user=(\w+):(.+)$/.exec(headers.cookie ?? '') ?? [];
    return name === undefined || grant === undefined ? undefined : { name, scopes: [grant] };
  }

  @ManagementRoute('POST', 'volumes/{name}', {
    scope: 'volumes:write',
    audit: 'volume.change',
    proxyTarget: true,
  })
  change({ actor, headers, query, requireScope }: ManagementRequest): object {
    if (query.has('sql')) requireScope('sql');
    return { member: this.cluster.name, actor: actor.name, headers: Object.keys(headers) };
  }

  @ManagementRoute('GET', 'volumes/defect', { scope: 'public', needsDatabase: false })
  defect(): never {
    throw new Error('secret detail');
  }

  @MemberRoute('GET', 'volumes/internal')
  internal(): string {
    return 'members only';
  }

  @CliCommand('list', { description: 'List', scope: 'status', readOnly: true })
  list(): string {
    return 'listed';
  }

  @CliCommand('erase <name>', { description: 'Erase' })
  erase(): string {
    return 'erased';
  }
}

@Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      management: { hostNames: ['console.example.com'] },
      servers: { web: { public: true, serverConfig: { address: '127.0.0.1:8080' } } },
    }),
    ConsoleModule.forRoot({ address: ':8444' }),
    MicroclusterModule.forManagement({
      scopes: { 'volumes:write': { description: 'Change volumes', preset: 'operator' } },
    }),
  ],
  controllers: [OpenController, PublicController],
  providers: [Volumes],
})
export class ManagedApplication {}

export interface Call {
  readonly method?: string;
  readonly token?: string | undefined;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | PassThrough;
}

export class ManagementClient {
  private constructor(
    readonly app: INestApplication,
    readonly url: string,
    private readonly agent: Agent,
  ) {}

  /** @param ca Default: the member's generated certificate */
  static async of(app: INestApplication, ca?: string): Promise<ManagementClient> {
    const file = join(app.get(ClusterState).paths.root, 'management.crt');
    const agent = new Agent({
      keepAlive: true,
      maxSockets: 8,
      servername: '',
      ca: ca ?? (await readFile(file)),
    });
    return new ManagementClient(app, app.get(ManagementServer).url ?? '', agent);
  }

  /** Resolves as soon as the response's headers have arrived. */
  async open(
    path: string,
    { method = 'GET', token, headers, body = '' }: Call = {},
  ): Promise<IncomingMessage> {
    const sent = request(this.url, {
      agent: this.agent,
      method,
      path,
      headers: {
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
        ...(typeof body === 'string' && { 'content-length': Buffer.byteLength(body) }),
        ...headers,
      },
    });
    if (typeof body === 'string') sent.end(body);
    else body.pipe(sent);
    const [response] = await once(sent, 'response');
    return response;
  }

  async call(path: string, call?: Call) {
    const response = await this.open(path, call);
    return { status: response.statusCode, headers: response.headers, text: await text(response) };
  }

  /** Sends a request to the control socket, and returns its metadata. */
  async local(method: 'GET' | 'POST' | 'PUT' | 'DELETE', url: string, payload?: object) {
    const response = await inject(this.app, { method, url, ...(payload && { payload }) });
    if (response.statusCode !== 200) throw new Error(response.body);
    return response.json().metadata;
  }

  /** Logs in with a login link, and returns the session's token. */
  async logIn(name: string, ...scopes: string[]): Promise<string> {
    const { code } = await this.local('POST', '/core/control/login-links', { name, scopes });
    const response = await this.call('/core/1.0/sessions', {
      method: 'POST',
      body: JSON.stringify({ code }),
    });
    return JSON.parse(response.text).metadata.token;
  }

  /** The audit entries of an actor, oldest first, each as `member action target outcome`. */
  async auditOf(actor: string): Promise<string[]> {
    const { entries } = await this.local('GET', `/core/1.0/audit?actor=${actor}`);
    return (entries as Record<string, string>[])
      .filter(({ action }) => action !== 'session.login')
      .map(({ member, action, target, outcome }) => `${member} ${action} ${target} ${outcome}`)
      .toReversed();
  }

  close(): void {
    this.agent.destroy();
  }
}
