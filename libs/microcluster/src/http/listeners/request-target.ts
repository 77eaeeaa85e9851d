/** Splits the target of a request line, without normalizing it (protocol.md, "Paths"). */
import type { IncomingMessage } from 'node:http';

/** The raw path and query. */
export interface RequestTarget {
  /** The percent-encoded path, exactly as sent. It starts with `/`. */
  readonly path: string;
  /** The query, without the `?`. */
  readonly query: string;
  /** The authority of an absolute-form target, which takes precedence over the Host header (RFC 9112, 3.2.2). */
  readonly authority?: string;
}

const ABSOLUTE_FORM = /^https?:\/\/([^/?#]*)([^?#]*)(?:\?([^#]*))?/i;

/** Splits the request target. `*` and other unusual forms become paths that match no route. */
export function requestTarget(request: IncomingMessage): RequestTarget {
  const url = request.url ?? '/';
  const absolute = url.startsWith('/') ? null : ABSOLUTE_FORM.exec(url);
  if (absolute !== null) {
    const [, authority = '', path = '', query = ''] = absolute;
    return { path: path === '' ? '/' : path, query, authority };
  }
  const mark = url.indexOf('?');
  return mark < 0
    ? { path: url, query: '' }
    : { path: url.slice(0, mark), query: url.slice(mark + 1) };
}

/** Whether the path belongs to the Core API, which no application setting affects. */
export function isCorePath(path: string): boolean {
  return path === '/core' || path.startsWith('/core/');
}
