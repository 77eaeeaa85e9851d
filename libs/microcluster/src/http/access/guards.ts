/** The access checks as Nest guards, which applications can combine with their own guards and override in tests. */
import { Inject, Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import type { FastifyRequest } from 'fastify';
import { CLOSED_RULE, type AccessRule } from './access-rule.js';
import { DETACHED_VIEW, type DaemonView } from './daemon-view.js';
import { decideAccess, type AccessInput } from './decide-access.js';
import { requestContext } from './request-context.js';

/** The part of the adapter that guards need. */
interface RuleSource {
  readonly view: DaemonView;
  ruleFor(request: FastifyRequest): AccessRule;
}

function isRuleSource(adapter: unknown): adapter is RuleSource {
  return typeof adapter === 'object' && adapter !== null && 'ruleFor' in adapter;
}

/** The base of the three guards. Each runs the full access decision, with inputs that let only its own check fail. */
@Injectable()
abstract class AccessGuard implements CanActivate {
  constructor(@Inject(HttpAdapterHost) private readonly host: HttpAdapterHost) {}

  /** @throws MicroclusterError with the status and message of the check that failed */
  canActivate(context: ExecutionContext): boolean {
    const request: FastifyRequest = context.switchToHttp().getRequest();
    const adapter: unknown = this.host.httpAdapter;
    const source = isRuleSource(adapter) ? adapter : undefined;
    const { listener, trusted } = requestContext(request);
    const view = source?.view ?? DETACHED_VIEW;
    const decision = decideAccess(
      this.narrow({
        listener,
        method: request.method,
        hasHandler: true,
        rule: source?.ruleFor(request) ?? CLOSED_RULE,
        isShuttingDown: view.isShuttingDown(),
        database: view.databaseStatus(),
        trusted,
      }),
    );
    if (!decision.allow) throw decision.error;
    return true;
  }

  /** Changes the input so that the checks of the other guards pass. */
  protected abstract narrow(input: AccessInput): AccessInput;
}

/** Rejects a request with 404 unless its listener serves the route. */
@Injectable()
export class ListenerGuard extends AccessGuard {
  protected narrow(input: AccessInput): AccessInput {
    return {
      ...input,
      isShuttingDown: false,
      database: { open: true, text: '' },
      trusted: true,
    };
  }
}

/** Rejects a request with 503 unless the daemon is running and its database is open. */
@Injectable()
export class InitializedGuard extends AccessGuard {
  protected narrow(input: AccessInput): AccessInput {
    return {
      ...input,
      rule: { ...input.rule, listeners: [input.listener] },
      trusted: true,
    };
  }
}

/** Rejects a request with 403 unless the caller is trusted. */
@Injectable()
export class TrustGuard extends AccessGuard {
  protected narrow(input: AccessInput): AccessInput {
    return {
      ...input,
      rule: { ...input.rule, listeners: [input.listener] },
      isShuttingDown: false,
      database: { open: true, text: '' },
    };
  }
}
