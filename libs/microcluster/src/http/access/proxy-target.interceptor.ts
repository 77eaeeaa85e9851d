/**
 * Forwards trusted requests with `?target=` to another member. It runs after the application's guards and before its
 * pipes.
 */
import type { IncomingMessage } from 'node:http';
import {
  Inject,
  Injectable,
  Optional,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { from, mergeMap, of, type Observable } from 'rxjs';
import { targetIn } from './forwarding.js';

/**
 * Forwards one request to the member named `target`, and sends its response. Resolves with `false` if the target is this
 * member, and rejects with 400 if the caller may not have a request forwarded.
 */
export type ForwardToTarget = (
  target: string,
  request: FastifyRequest,
  reply: FastifyReply,
  body: Buffer,
) => Promise<boolean>;

/** Injection token of {@link ForwardToTarget}. */
export const FORWARD_TO_TARGET = Symbol.for('@microcluster/nest:forward-to-target');

const bodies = new WeakMap<IncomingMessage, Buffer>();

/** Stores the raw body of a request, so that it can be forwarded unchanged. */
export function keepBody(request: IncomingMessage, body: Buffer): void {
  bodies.set(request, body);
}

@Injectable()
export class ProxyTargetInterceptor implements NestInterceptor {
  constructor(
    @Optional() @Inject(FORWARD_TO_TARGET) private readonly forward: ForwardToTarget | undefined,
  ) {}

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    // Skip gateway messages. Their connection is forwarded before the first one.
    if (context.getType() !== 'http') return next.handle();
    const http = context.switchToHttp();
    const request = http.getRequest<FastifyRequest>();
    const target = targetIn(/\?(.*)/s.exec(request.url)?.[1] ?? '');
    const { forward } = this;
    if (forward === undefined || target === '') return next.handle();
    const body = bodies.get(request.raw) ?? Buffer.alloc(0);
    const reply = http.getResponse<FastifyReply>();
    // The outer interceptors get no result, because they have already transformed it on the target.
    return from(forward(target, request, reply, body)).pipe(
      mergeMap((isSent) => (isSent ? of(undefined) : next.handle())),
    );
  }
}
