/** Runs the hook by which Nest's Fastify adapter adds security headers and checks for CSRF. */
import { FastifyAdapter } from '@nestjs/platform-fastify';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { requireApi } from '../require-api.js';

const SECURITY_HOOK = 'securityHook';

/** A version of the adapter without `registerSecurityHook()` has no hook to run, and is compatible. */
export function checkSecurityHook(): void {
  const register: unknown = Reflect.get(FastifyAdapter.prototype, 'registerSecurityHook');
  if (typeof register !== 'function') return;
  const probe: object = Object.create(FastifyAdapter.prototype);
  let isStored = false;
  try {
    Reflect.apply(register, probe, [() => undefined]);
    isStored = typeof Reflect.get(probe, SECURITY_HOOK) === 'function';
  } catch {
    // The method needs more of the adapter than the probe has, so it has changed.
  }
  requireApi(isStored, '@nestjs/platform-fastify', `FastifyAdapter.${SECURITY_HOOK}`);
}

/** Adds the application's security headers to the response for a request that is about to be rejected. */
export function runSecurityHook(
  adapter: FastifyAdapter,
  request: FastifyRequest,
  reply: FastifyReply,
): void {
  const hook: unknown = Reflect.get(adapter, SECURITY_HOOK);
  try {
    if (typeof hook === 'function') Reflect.apply(hook, undefined, [request, reply.raw]);
  } catch {
    // The request is rejected either way.
  }
}
