/** The last exception filter of a daemon's application: answers what no filter of the application has answered. */
import { STATUS_CODES, ServerResponse } from 'node:http';
import {
  Catch,
  IntrinsicException,
  Logger,
  type ArgumentsHost,
  type HttpServer,
} from '@nestjs/common';
import { BaseExceptionFilter } from '@nestjs/core';
import type { FastifyRequest } from 'fastify';
import { stackOf, errorMessage } from '../../errors/causes.js';
import { describeUncaught, type UncaughtErrorReport } from '../../errors/uncaught-error.js';
import { requestContext } from '../access/request-context.js';
import { listenerOf } from '../listeners/listener-identity.js';
import { MicroclusterAdapter } from './microcluster-adapter.js';

/** An error body as Nest builds it; the adapter puts it into the envelope where the route has one. */
interface ErrorBody {
  readonly statusCode: number;
  readonly message: string;
  readonly errorCode?: string;
}

/** Under the name of Nest's own filter. */
const logger = new Logger('ExceptionsHandler');

/**
 * Nest's own filter, which also knows the errors of the framework: what the cluster cannot do at the moment is 503.
 * An `HttpException`, and whatever else the application throws, is answered as in any Nest application.
 */
@Catch()
export class EnvelopeExceptionFilter extends BaseExceptionFilter<unknown> {
  override catch(exception: unknown, host: ArgumentsHost): void {
    // For GraphQL, microservices and the like, a filter that returns nothing is one that is not there.
    if (isHttp(host)) super.catch(exception, host);
  }

  /** Handles an error that is not an `HttpException`. `installFallbackFilter()` also puts this method on other filters. */
  override handleUnknownError(
    this: BaseExceptionFilter,
    exception: unknown,
    host: ArgumentsHost,
    adapter: HttpServer,
  ): void {
    if (isLeftToNest(host, adapter)) {
      super.handleUnknownError(exception, host, adapter);
      return;
    }
    const request: FastifyRequest | FastifyRequest['raw'] = host.switchToHttp().getRequest();
    const response: unknown = host.switchToHttp().getResponse();
    const known = isOnPublicServer(request) ? outageIn(exception) : describeUncaught(exception);
    const body =
      known === undefined
        ? bodyOfNest(this, exception)
        : bodyOf(known, requestContext(request).trusted);
    const [path] = (adapter.getRequestUrl?.(request) ?? '').split('?', 1);
    const what = `${adapter.getRequestMethod?.(request)} ${path}`;
    if (known === undefined || known.status === 500) logDefect(what, exception);
    else if (known.text !== body.message) logUnread(what, known);
    if (adapter.isHeadersSent(response)) adapter.end(response);
    else adapter.reply(response, body, body.statusCode);
  }
}

/** Whether a request is answered by Nest's `BaseExceptionFilter` alone, which knows nothing of the framework. */
function isLeftToNest(host: ArgumentsHost, adapter: HttpServer): boolean {
  // Another application in this process may have filters of the same class.
  return !isHttp(host) || !(adapter instanceof MicroclusterAdapter);
}

/** Everything but what the cluster cannot do or refuses is a defect there, as in any Nest application. */
function outageIn(exception: unknown): UncaughtErrorReport | undefined {
  const known = describeUncaught(exception);
  return known?.visibleTo === 'none' ? undefined : known;
}

function isOnPublicServer(request: FastifyRequest | FastifyRequest['raw']): boolean {
  return listenerOf('raw' in request ? request.raw : request)?.isPublic === true;
}

/** Whether there is an HTTP response to send; `http` is also what some libraries call events of their own. */
function isHttp(host: ArgumentsHost): boolean {
  const response: unknown = host.getArgByIndex(1);
  if (host.getType() !== 'http' || typeof response !== 'object' || response === null) return false;
  return ('raw' in response ? response.raw : response) instanceof ServerResponse;
}

function bodyOf(
  { status, text, code, visibleTo }: UncaughtErrorReport,
  isTrusted: boolean,
): ErrorBody {
  const isVisible = visibleTo === 'all' || (visibleTo === 'trusted' && isTrusted);
  return {
    statusCode: status,
    message: isVisible ? text : textOfStatus(status),
    ...(code !== undefined && { errorCode: code }),
  };
}

/** What Nest says of an error that is not for HTTP: nothing, unless it follows the convention of `http-errors`. */
function bodyOfNest(filter: BaseExceptionFilter, exception: unknown): ErrorBody {
  if (!filter.isHttpError(exception)) return { statusCode: 500, message: textOfStatus(500) };
  const { statusCode, message, expose } = exception;
  return { statusCode, message: expose === false ? textOfStatus(statusCode) : message };
}

function textOfStatus(status: number): string {
  return status === 500 ? 'Internal server error' : (STATUS_CODES[status] ?? 'Error');
}

function logDefect(what: string, exception: unknown): void {
  if (exception instanceof IntrinsicException) return;
  const reason = errorMessage(exception);
  logger.error(`${what} failed: ${reason}`, stackOf(exception));
}

/** The client has only read the text of the status. */
function logUnread(what: string, { status, text }: UncaughtErrorReport): void {
  logger.warn(`${what} was answered ${status}: ${text}`);
}
