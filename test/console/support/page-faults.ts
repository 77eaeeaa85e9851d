/** Records what a page must never do: throw, log an error, violate its content security policy, or call another host. */
import type { BrowserContext, Request } from 'playwright-core';

/** Chromium logs this for every failed request. Tests cause those on purpose. */
const FAILED_REQUEST = /^Failed to load resource/;

/** @returns a list that grows with each fault of any page of the context */
export async function watchForFaults(context: BrowserContext): Promise<string[]> {
  const faults: string[] = [];
  context.on('weberror', (event) => faults.push(`Uncaught: ${event.error().stack}`));
  context.on('console', (message) => {
    if (message.type() === 'error' && !FAILED_REQUEST.test(message.text())) {
      faults.push(`Logged: ${message.text()}`);
    }
  });
  context.on('request', (request) => {
    if (isForeign(request)) faults.push(`Request to another host: ${request.url()}`);
  });
  await context.addInitScript(`
    addEventListener('securitypolicyviolation', (event) =>
      console.error('Violation of ' + event.effectiveDirective + ' by ' + event.blockedURI));`);
  return faults;
}

/** A page may navigate to another member, but it loads everything from its own origin. */
function isForeign(request: Request): boolean {
  const url = new URL(request.url());
  if (!url.protocol.startsWith('http')) return false;
  if (request.isNavigationRequest()) return url.hostname !== '127.0.0.1';
  // The page's URL changes only after the response to a navigation, so an earlier page's requests are not affected.
  return url.origin !== new URL(request.frame().url()).origin;
}
