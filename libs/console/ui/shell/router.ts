/** Routes by the URL's fragment, which works behind any path prefix: `#/members`, `#/data/tables/items`. */
import { signal } from '@preact/signals';

/** The code of a login link. The user redeems it with a click, so a link preview does not use it up. */
export const loginCode = signal<string | undefined>(undefined);

/** The percent-decoded segments of the current route. */
export const route = signal(readLocation());
addEventListener('hashchange', () => {
  route.value = readLocation();
});

/** The link to a route: `href('data', 'tables', name)`. */
export function href(...segments: readonly string[]): string {
  return `#/${segments.map((segment) => encodeURIComponent(segment)).join('/')}`;
}

/** Also removes a login code from the address bar. */
function readLocation(): readonly string[] {
  const code = new URLSearchParams(location.hash.slice(1)).get('code');
  if (location.hash.startsWith('#code=') && code !== null) {
    loginCode.value = code;
    history.replaceState(null, '', href());
  }
  return location.hash
    .slice(1)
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
