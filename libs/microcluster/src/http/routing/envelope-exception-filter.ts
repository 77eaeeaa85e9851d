/** The fallback exception filter of a daemon. It handles the errors that none of the application's filters handle. */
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
import { abortResponse } from '../../compat/nest/exception-filters.js';
import { stackOf, errorMessage } from '../../errors/causes.js';
import { describeUncaught, type UncaughtErrorReport } from '../../errors/uncaught-error.js';
import { LogSummaries } from '../../logging/log-summaries.js';
import { requestContext } from '../access/request-context.js';
import { listenerOf } from '../listeners/listener-identity.js';
import { MicroclusterAdapter } from './microcluster-adapter.js';
import { protectedRequestOf } from './protected-request.js';

/** An error body in Nest's format. The adapter wraps it in the envelope if the route uses one. */
interface ErrorBody {
  readonly statusCode: number;
  readonly message: string;
  readonly errorCode?: string;
}

/** Logs under the same name as Nest's built-in filter. */
const logger = new Logger('ExceptionsHandler');

const SUMMARY_SECONDS = 10;
/** For each application, the outages that its requests have reported lately. */
const outages = new WeakMap<HttpServer, LogSummaries>();

/**
 * Extends Nest's built-in filter with the framework's errors. For example, a temporary cluster failure becomes a 503.
 * An `HttpException`, and any other error that the application throws, gets the same response as in plain Nest.
 */
@Catch()
export class EnvelopeExceptionFilter extends BaseExceptionFilter<unknown> {
  override catch(exception: unknown, host: ArgumentsHost): void {
    // In GraphQL, microservices and other contexts, returning nothing has the same effect as having no filter.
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
    protectedRequestOf(request)?.noteError(exception);
    const known = isOnPublicServer(request) ? outageIn(exception) : describeUncaught(exception);
    const body =
      known === undefined
        ? bodyOfNest(this, exception)
        : bodyOf(known, requestContext(request).trusted);
    const [path] = (adapter.getRequestUrl?.(request) ?? '').split('?', 1);
    const what = `${adapter.getRequestMethod?.(request)} ${path}`;
    if (known === undefined || known.status === 500) logDefect(what, exception);
    else if (known.text !== body.message) logHiddenDetails(what, known, adapter);
    if (adapter.isHeadersSent(response)) abortResponse(this, response, adapter);
    else adapter.reply(response, body, body.statusCode);
  }
}

/** Whether Nest's `BaseExceptionFilter` should handle the error, without the framework's additions. */
function isLeftToNest(host: ArgumentsHost, adapter: HttpServer): boolean {
  // Another application in this process may use filters of the same class.
  return !isHttp(host) || !(adapter instanceof MicroclusterAdapter);
}

/**
 * On a public server, only cluster outages and rejections keep their status. Any other error is a bug, as in plain
 * Nest.
 */
function outageIn(exception: unknown): UncaughtErrorReport | undefined {
  const known = describeUncaught(exception);
  return known?.visibleTo === 'none' ? undefined : known;
}

function isOnPublicServer(request: FastifyRequest | FastifyRequest['raw']): boolean {
  return listenerOf('raw' in request ? request.raw : request)?.isPublic === true;
}

/** Whether there is an HTTP response to send. Some libraries also use the type `http` for their own events. */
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

/** Nest's body for an unknown error. It reveals nothing, unless the error follows the `http-errors` convention. */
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

/**
 * Logs the details of an error for which the client received only the generic status text. An overload or a lost quorum
 * fails all requests in the same way and without an effect, so only the first of them gets its own line.
 */
function logHiddenDetails(
  what: string,
  { status, text, code }: UncaughtErrorReport,
  adapter: HttpServer,
): void {
  const summaries = outages.get(adapter) ?? new LogSummaries(SUMMARY_SECONDS * 1_000);
  outages.set(adapter, summaries);
  const kind = status === 503 ? code : undefined;
  if (kind !== undefined && summaries.has(kind)) {
    summaries.add(kind, (count) => {
      const requests = count === 1 ? '1 more request' : `${count} more requests`;
      logger.warn(
        `${requests} failed with status ${status} within ${SUMMARY_SECONDS} s. The last was ${what}: ${text}`,
      );
    });
    return;
  }
  logger.warn(`${what} failed with status ${status}: ${text}`);
  if (kind !== undefined) summaries.begin(kind);
}
