/** The routes of the application's pages. They check the scopes, limit the time, and decide what an error reveals. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import {
  ClusterState,
  describeError,
  isMicroclusterError,
  ManagementRoute,
  MicroclusterError,
  type ManagementRequest,
} from '@microcluster/nest';
import { exportList, parseListQuery } from '@microcluster/nest/lists';
import { anySignal } from '@microcluster/nest/timers';
import {
  BadRequestException,
  ForbiddenException,
  HttpException,
  Inject,
  Injectable,
  Logger,
  NotFoundException,
  ServiceUnavailableException,
} from '@nestjs/common';
import { z } from 'zod';
import type { ApplicationPage } from './application-page.js';
import { shorten } from './cells.js';
import type { ConsoleContext } from './decorators.js';
import type { ActionDeclaration } from './declaration.js';
import { ConsoleFieldError, parseInput } from './input.js';
import { PageRegistry } from './page-registry.js';
import { MAX_KEY_LENGTH } from './page-rows.js';
import type {
  ActionResult,
  PageSummary,
  PageTable,
  PrefilledValues,
  RowDetails,
} from './pages.types.js';

/** The injection token of {@link PageTimeouts}. */
export const PAGE_TIMEOUTS = Symbol('page-timeouts');

export interface PageTimeouts {
  readonly readMs: number;
  /** How long an action may take even if its caller has left. */
  readonly actionMs: number;
}

const MAX_MESSAGE_LENGTH = 1_000;
const EXPORT_MS = 60 * 60_000;

const keySchema = z.string().max(MAX_KEY_LENGTH);
const detailsSchema = z.object({ key: keySchema });
const fileSchema = z.object({
  name: z.string().max(255),
  content: z.string().regex(/^[\w+/]*={0,2}$/),
});
const actionSchema = z.object({
  key: keySchema.optional(),
  input: z
    .record(
      z.string(),
      z.union([z.string(), z.number(), z.bigint().transform(String), z.boolean(), fileSchema]),
    )
    .default({}),
});

@Injectable()
export class PageRoutes {
  private readonly logger = new Logger('ConsolePages');

  constructor(
    private readonly pages: PageRegistry,
    private readonly cluster: ClusterState,
    @Inject(PAGE_TIMEOUTS) private readonly timeouts: PageTimeouts,
  ) {}

  @ManagementRoute('GET', 'console/pages', { scope: 'authenticated', needsDatabase: false })
  list({ hasScope }: ManagementRequest): PageSummary[] {
    return this.pages.all
      .map(({ declaration }) => declaration)
      .filter(({ scope }) => hasScope(scope))
      .map(({ id, title, description }) => ({ id, title, description }));
  }

  @ManagementRoute('GET', 'console/pages/{page}', { scope: 'authenticated' })
  table(request: ManagementRequest): Promise<PageTable> {
    const page = this.pageOf(request);
    const query = parseListQuery(request.query);
    return this.read(page, request, (context) => page.table(query, context));
  }

  /** The time limit of a read would end a large export. */
  @ManagementRoute('GET', 'console/pages/{page}/export', {
    scope: 'authenticated',
    audit: 'page.export',
  })
  async export(request: ManagementRequest): Promise<unknown> {
    const page = this.pageOf(request);
    const query = parseListQuery(request.query);
    const signal = anySignal(request.signal, timeLimit(EXPORT_MS));
    const file = exportList(request.query, () =>
      page.export(query, { actor: request.actor, signal }),
    );
    if (await this.settles(page, file, signal)) return file;
    throw new ServiceUnavailableException('The application did not return the data in time');
  }

  @ManagementRoute('GET', 'console/pages/{page}/details', { scope: 'authenticated' })
  details(request: ManagementRequest): Promise<RowDetails> {
    const page = this.pageOf(request);
    const { key } = parse(detailsSchema, Object.fromEntries(request.query));
    const view = parseListQuery(request.query);
    return this.read(page, request, (context) => page.details(key, view, context));
  }

  /** It needs the action's scope, because a field can show a property that the page does not. */
  @ManagementRoute('GET', 'console/pages/{page}/actions/{action}', { scope: 'authenticated' })
  prefilledValues(request: ManagementRequest): Promise<PrefilledValues> {
    const page = this.pageOf(request);
    const action = actionOf(page, request);
    const { key } = parse(detailsSchema, Object.fromEntries(request.query));
    const view = parseListQuery(request.query);
    return this.read(page, request, (context) => page.prefilledValues(action, key, view, context));
  }

  /** The audit entry has the row's key, but not the input, which may be secret. */
  @ManagementRoute('POST', 'console/pages/{page}/actions/{action}', {
    scope: 'authenticated',
    audit: 'page.run',
  })
  async run(request: ManagementRequest): Promise<ActionResult> {
    const { params, actor } = request;
    const { key, input: given } = parse(actionSchema, request.body ?? {});
    request.audit({ action: `page.${params['page']}.${params['action']}`, target: key ?? '' });
    const page = this.pageOf(request);
    const action = actionOf(page, request);
    if ((action.on === 'row') !== (key !== undefined)) {
      throw new BadRequestException('A row action needs a key, and a page action takes none');
    }
    const view = parseListQuery(request.query);
    const input = parseInput(action.fields, given);
    const row =
      key === undefined
        ? undefined
        : await this.read(page, request, (context) => page.rowFor(action, key, view, context));

    // An action runs for as long as its caller waits. It also gets `actionMs` if the tab closes, so as not to be left half
    // done.
    const { actionMs } = this.timeouts;
    const limits = [timeLimit(actionMs), request.signal];
    const abandoned = new AbortController();
    const result = page.run(action, { row, input, actor, signal: abandoned.signal });
    for (const limit of limits) if (await this.settles(page, result, limit)) return result;
    abandoned.abort(limits[0]?.reason);
    const reason = `"${action.label}" did not finish within ${actionMs / 1_000} s, and may still be running`;
    throw new MicroclusterError('FAILED', { reason }, { reason: 'OUTCOME_UNKNOWN' });
  }

  private pageOf({ params, requireScope }: ManagementRequest): ApplicationPage {
    const page = this.pages.get(params['page'] ?? '');
    requireScope(page.declaration.scope);
    if (this.cluster.awaitsRestore) {
      const reason = 'The cluster awaits a restore: the application has not started';
      throw new MicroclusterError('UNAVAILABLE', { reason }, { reason: 'RESTORE_AWAITED' });
    }
    return page;
  }

  private async read<T>(
    page: ApplicationPage,
    request: ManagementRequest,
    work: (context: ConsoleContext) => Promise<T>,
  ): Promise<T> {
    const { readMs } = this.timeouts;
    const signal = anySignal(request.signal, timeLimit(readMs));
    const result = work({ actor: request.actor, signal });
    if (await this.settles(page, result, signal)) return result;
    throw new ServiceUnavailableException(
      `The application did not return the data within ${readMs / 1_000} s`,
    );
  }

  /** Resolves with `false` if the signal aborts first. */
  private async settles(
    page: ApplicationPage,
    work: Promise<unknown>,
    signal: AbortSignal,
  ): Promise<boolean> {
    try {
      return await untilAbort(work, signal);
    } catch (error) {
      if (signal.aborted) return false;
      throw this.forUser(page, error);
    }
  }

  /** The message of an unexpected error can contain paths or data that the user must not see. */
  private forUser({ declaration }: ApplicationPage, error: unknown): unknown {
    const { status, text, reason } = describeError(error);
    if (reason === 'OUTCOME_UNKNOWN') return error;
    if (error instanceof HttpException) {
      const message = shorten(text, MAX_MESSAGE_LENGTH);
      // Respond with 403, because the console takes a 401 for the end of its own credential.
      if (status === 401) return new ForbiddenException(message);
      if (error instanceof ConsoleFieldError) return new ConsoleFieldError(error.field, message);
      return message === text ? error : new HttpException(message, status);
    }
    if (isMicroclusterError(error) || status === 503) return error;
    this.logger.error(
      `The page "${declaration.id}" failed: ${String(error)}`,
      error instanceof Error ? error.stack : undefined,
    );
    return new MicroclusterError('FAILED', {
      reason: 'The application reported an error; see the log of this member for details',
    });
  }
}

function actionOf(
  page: ApplicationPage,
  { params, requireScope }: ManagementRequest,
): ActionDeclaration {
  const action = page.declaration.actions.find(({ id }) => id === params['action']);
  if (action === undefined) throw new NotFoundException('The page has no such action');
  requireScope(action.scope);
  return action;
}

function parse<T>(schema: z.ZodType<T>, value: unknown): T {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const [{ path = [], message = '' } = {}] = result.error.issues;
  throw new BadRequestException(`Invalid ${shorten(path.join('.'), 100) || 'request'}: ${message}`);
}
