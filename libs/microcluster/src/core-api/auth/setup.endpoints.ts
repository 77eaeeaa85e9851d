/** The routes of the console's setup page (protocol.md, "Setup"). The setup code is their only credential. */
import { unescape } from 'node:querystring';
import { Injectable } from '@nestjs/common';
import type { z } from 'zod';
import { SetupCode } from '../../auth/setup/setup-code.js';
import { Setup } from '../../auth/setup/setup.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { Updates } from '../../operations/update/updates.js';
import { parseForm } from '../../protocol/parse-body.js';
import { PUBLIC } from '../../protocol/scopes.js';
import {
  SETUP_CODE_HEADER,
  SETUP_LINK_PATH,
  SETUP_PATH,
  SETUP_UPDATE_PATH,
  setupAdministratorSchema,
  setupBootstrapSchema,
  setupCodeSchema,
  setupJoinSchema,
  setupLinkSchema,
  setupStateSchema,
  setupStatusSchema,
  type SetupLink,
  type SetupState,
  type SetupStatus,
} from '../../protocol/setup.js';

/** Only the management server has these routes. `Setup` writes their audit entries. */
const ON_SETUP_PAGE = {
  scope: PUBLIC,
  listeners: [],
  audit: false,
  allowedBeforeInit: true,
} as const;

@Injectable()
export class SetupEndpoints {
  constructor(
    private readonly setup: Setup,
    private readonly code: SetupCode,
    private readonly server: ManagementServer,
    private readonly daemon: Daemon,
    private readonly updates: Updates,
  ) {}

  @CoreRoute('GET', SETUP_LINK_PATH, {
    allowedBeforeInit: true,
    doc: { summary: 'Get the link to the setup page, with the setup code', reply: setupLinkSchema },
  })
  async link(): Promise<SetupLink> {
    const { url, fingerprint = null } = this.server;
    // Ignore a failure of the disk or the database, because `microctl console` must then still print a login link.
    const isOpen = await this.setup.isOpen().catch(() => false);
    if (url === undefined || !isOpen) return { link: null };
    return { link: { url: await this.code.link(url), fingerprint } };
  }

  @CoreRoute('GET', SETUP_PATH, {
    ...ON_SETUP_PAGE,
    doc: { summary: 'Report whether this machine accepts its setup code', reply: setupStateSchema },
  })
  async state(): Promise<SetupState> {
    const { notice } = this.setup;
    return { open: await this.setup.isOpen(), ...(notice !== undefined && { notice }) };
  }

  @CoreRoute('POST', `${SETUP_PATH}/status`, {
    ...ON_SETUP_PAGE,
    doc: {
      summary: 'Show the choices and the progress of the setup',
      body: setupCodeSchema,
      reply: setupStatusSchema,
    },
  })
  async status(request: CoreRequest): Promise<SetupStatus> {
    await this.authorize(request, setupCodeSchema);
    const status = this.setup.status();
    if (status.stage === 'restarting') {
      // Nest calls a startup hook only once, so only a new process can give the application a new database.
      const reason = 'The daemon must restart for a new setup; start it if no service manager does';
      request.afterReply(() =>
        this.daemon.requestExit(new MicroclusterError('FAILED', { reason })),
      );
    }
    const update = await this.updates.setupStatus();
    return { ...status, ...(update && { update }) };
  }

  @CoreRoute('POST', SETUP_UPDATE_PATH, {
    ...ON_SETUP_PAGE,
    streamsBody: true,
    doc: {
      summary: `Install the update file in the request body, with the setup code in the header ${SETUP_CODE_HEADER}`,
    },
  })
  async update(request: CoreRequest): Promise<void> {
    const header = request.headers[SETUP_CODE_HEADER];
    if (header === undefined)
      throw badRequest(`Send the setup code in the header ${SETUP_CODE_HEADER}`);
    const code = unescape(String(header));
    await this.authorize({ source: request.source, body: { code } }, setupCodeSchema);
    await this.setup.update(request.source, () => this.updates.installAlone(request));
  }

  @CoreRoute('POST', `${SETUP_PATH}/bootstrap`, {
    ...ON_SETUP_PAGE,
    doc: {
      summary: 'Bootstrap a cluster, and add its first administrator',
      body: setupBootstrapSchema,
    },
  })
  async bootstrap(request: CoreRequest): Promise<void> {
    const body = await this.authorize(request, setupBootstrapSchema);
    await this.updates.requireIdle();
    await this.setup.bootstrap(body, request.source);
  }

  @CoreRoute('POST', `${SETUP_PATH}/administrator`, {
    ...ON_SETUP_PAGE,
    doc: {
      summary: 'Add the first administrator after an interrupted bootstrap',
      body: setupAdministratorSchema,
    },
  })
  async addAdministrator(request: CoreRequest): Promise<void> {
    const administrator = await this.authorize(request, setupAdministratorSchema);
    await this.setup.addAdministrator(administrator, request.source);
  }

  @CoreRoute('POST', `${SETUP_PATH}/join`, {
    ...ON_SETUP_PAGE,
    doc: { summary: 'Join a cluster with a token', body: setupJoinSchema },
  })
  async join(request: CoreRequest): Promise<void> {
    const body = await this.authorize(request, setupJoinSchema);
    await this.updates.requireIdle();
    await this.setup.join(body, request.source);
  }

  @CoreRoute('POST', `${SETUP_PATH}/cancel`, {
    ...ON_SETUP_PAGE,
    doc: { summary: 'Roll back the running bootstrap or join', body: setupCodeSchema },
  })
  async cancel(request: CoreRequest): Promise<void> {
    await this.authorize(request, setupCodeSchema);
    this.setup.cancel();
  }

  /**
   * Returns the body, after it has checked the code. A closed setup does not reveal whether the code is right.
   *
   * @throws MicroclusterError `CONFLICT` unless the setup is open; the errors of {@link SetupCode.verify}
   */
  private async authorize<Schema extends z.ZodType>(
    { body, source }: Pick<CoreRequest, 'body' | 'source'>,
    schema: Schema,
  ): Promise<z.output<Schema>> {
    if (!(await this.setup.isOpen())) {
      const reason =
        'This machine accepts no setup code now; if it is a member of a cluster, log in';
      throw new MicroclusterError('CONFLICT', { reason });
    }
    await this.code.verify(parseForm(setupCodeSchema, body, 'request').code, source);
    return parseForm(schema, body, 'request');
  }
}
