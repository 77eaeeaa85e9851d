/** Routes by the URL's fragment, which works behind any path prefix: `#/members`, `#/data/tables/items`. */
import { signal } from '@preact/signals';
import type { LoginCode } from '../api/session.js';
import { enterCode } from '../api/setup.js';

/** The code of a login link. The user redeems it with a click, so a link preview does not use it up. */
export const loginCode = signal<LoginCode | undefined>(undefined);

/** The percent-decoded segments of the current route. */
export const route = signal(readLocation());
addEventListener('hashchange', () => {
  route.value = readLocation();
});

/** The link to a route: `href('data', 'tables', name)`. */
export function href(...segments: readonly string[]): string {
  return `#/${segments.map((segment) => encodeURIComponent(segment)).join('/')}`;
}

/** Whether the current route starts with these segments. */
export function isAt(segments: readonly string[]): boolean {
  return segments.every((segment, index) => segment === route.value[index]);
}

/** Whether the browser has opened the console at this IP address. */
export function isPageAt(ip: string): boolean {
  return ip === location.hostname.replaceAll(/[[\]]/g, '');
}

/** The link to the current page on another member. @param url that member's console, or a link with a code */
export function samePageAt(url: string, renewal?: string): string {
  if (!url.includes('#')) return url + location.hash;
  const page = location.hash.replace(/^#\/?/, '');
  return `${url}&${new URLSearchParams({ ...(renewal !== undefined && { renewal }), page })}`;
}

/** Also removes a login code or a setup code from the address bar. */
function readLocation(): readonly string[] {
  const link = new URLSearchParams(location.hash.slice(1));
  const [[kind, code = ''] = []] = link;
  if (kind === 'code') loginCode.value = { code, renewal: link.get('renewal') ?? undefined };
  if (kind === 'setup') enterCode(code);
  if (kind === 'code' || kind === 'setup')
    history.replaceState(null, '', href() + (link.get('page') ?? ''));
  return location.hash
    .slice(1)
    .replace(/\?.*/, '')
    .split('/')
    .filter((segment) => segment !== '')
    .map(decodeSegment);
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
