/**
 * The access checks as Nest guards. The built-in checks have already applied the route's own rule, so a guard honors
 * only the exemptions that are declared on its own level or on a narrower one.
 */
import {
  Inject,
  Injectable,
  type CanActivate,
  type ExecutionContext,
  type Type,
} from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import type { FastifyRequest } from 'fastify';
import { hookCallOf } from '../../client/hook-call.js';
import { guardsOn } from '../../compat/nest/route-metadata.js';
import { flagsOn, type AccessFlags } from './access-metadata.js';
import { CLOSED_RULE, type AccessRule } from './access-rule.js';
import { DETACHED_VIEW, type DaemonView } from './daemon-view.js';
import { decideAccess, type AccessInput } from './decide-access.js';
import { EVERY_PUBLIC_SERVER } from './listener-names.js';
import { callerOf } from './parameter-decorators.js';

/** The part of the adapter that guards need. */
interface RuleSource {
  readonly view: DaemonView;
  ruleFor(request: FastifyRequest): AccessRule;
  ruleForGateway(gateway: Type): AccessRule;
  placementOf(type: Type): { readonly hasOwnPreInit: boolean };
  isPublicServer(name: string): boolean;
}

function isRuleSource(adapter: unknown): adapter is RuleSource {
  return typeof adapter === 'object' && adapter !== null && 'ruleFor' in adapter;
}

function ruleOfHandler(context: ExecutionContext, source: RuleSource): AccessRule {
  if (context.getType() === 'http') return source.ruleFor(context.switchToHttp().getRequest());
  return source.ruleForGateway(context.getClass());
}

/** The exemptions that override `guard`. From narrow to wide, the levels are method, class, server and application. */
function exemptionsFrom(
  guard: CanActivate,
  context: ExecutionContext,
  rule: AccessRule,
  source: RuleSource | undefined,
): AccessFlags {
  const isBoundTo = (target: object): boolean =>
    guardsOn(target).some((bound) => bound === guard || bound === guard.constructor);
  const method = context.getHandler();
  if (isBoundTo(method)) return flagsOn(undefined, method);
  const type = context.getClass();
  const isPreInit =
    rule.allowedBeforeInit &&
    (!isBoundTo(type) || source?.placementOf(type).hasOwnPreInit === true);
  return { allowedBeforeInit: isPreInit, ...flagsOn(type, method) };
}

/** Throws `error`, except in a gateway, where Nest would log it as a defect. That client gets Nest's usual rejection. */
export function rejectCaller(context: ExecutionContext, error: Error): false {
  if (context.getType() === 'ws') return false;
  throw error;
}

/** The base of the three guards. Each runs the full access decision, with inputs that let only its own check fail. */
@Injectable()
abstract class AccessGuard implements CanActivate {
  constructor(@Inject(HttpAdapterHost) private readonly host: HttpAdapterHost) {}

  /** @throws MicroclusterError with the status and message of the check that failed */
  canActivate(context: ExecutionContext): boolean {
    const adapter: unknown = this.host.httpAdapter;
    const source = isRuleSource(adapter) ? adapter : undefined;
    const view = source?.view ?? DETACHED_VIEW;
    const rule = source === undefined ? CLOSED_RULE : ruleOfHandler(context, source);
    const { listener, trusted } = callerOf(context);
    const isPublicRoute =
      rule.listeners.includes(EVERY_PUBLIC_SERVER) && source?.isPublicServer(listener) === true;
    const request = context.switchToHttp().getRequest<Partial<FastifyRequest> | undefined>();
    const decision = decideAccess(
      this.narrow({
        listener,
        method: request?.method ?? 'GET',
        hasHandler: true,
        rule: {
          ...CLOSED_RULE,
          ...exemptionsFrom(this, context, rule, source),
          listeners: isPublicRoute ? [listener] : rule.listeners,
        },
        isShuttingDown: view.isShuttingDown(),
        database: view.databaseStatus(hookCallOf({ headers: request?.headers ?? {} })),
        trusted,
      }),
    );
    return decision.allow || rejectCaller(context, decision.error);
  }

  /** Changes the input so that the checks of the other guards pass. */
  protected abstract narrow(input: AccessInput): AccessInput;
}

/**
 * Rejects a request with 404 unless it has arrived on a listener that serves the route. The router already ensures
 * that, so this guard matters only where a handler has another way in, such as a gateway with a dedicated port.
 *
 * @example
 * \@CoreApi()
 * \@UseGuards(ListenerGuard)
 * \@Controller('1.0/hardware')
 * export class HardwareController {}
 */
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

/**
 * Rejects a request with 503 unless the daemon is running and its database is open. On a method, it overrides the
 * `@PreInit()`, `@AllowedBeforeInit()` and `@AllowedDuringShutdown()` of the class.
 *
 * @example
 * \@CoreApi()
 * \@PreInit()
 * \@Controller('1.0/setup')
 * export class SetupController {
 *   \@Get('summary')
 *   \@UseGuards(InitializedGuard)
 *   summary() {}
 * }
 */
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

/**
 * Rejects a request with 403 unless the caller is trusted. A public server trusts no caller, and the pre-init listener
 * trusts every caller. On a method, the guard overrides the `@AllowUntrusted()` of the class.
 *
 * @example
 * \@CoreApi()
 * \@AllowUntrusted()
 * \@Controller('1.0/images')
 * export class ImagesController {
 *   \@Post('purge')
 *   \@UseGuards(TrustGuard)
 *   purge() {}
 * }
 */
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
