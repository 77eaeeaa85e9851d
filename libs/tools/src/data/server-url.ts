/** The URL of a PostgreSQL or MySQL database. It can contain a password, so no message repeats it. */
import { ToolError } from '../tool-error.js';

export interface ServerUrl {
  readonly type: 'postgres' | 'mysql';
  readonly url: string;
}

const TYPES: Readonly<Record<string, ServerUrl['type']>> = {
  'postgres:': 'postgres',
  'postgresql:': 'postgres',
  'mysql:': 'mysql',
  'mariadb:': 'mysql',
};

export function parseServerUrl(
  flag: string,
  text: string,
  accepted: readonly ServerUrl['type'][],
): ServerUrl {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const type = url && TYPES[url.protocol];
  // After an unescaped "/", "?" or "#", the rest of a password would be read as another part of the URL.
  if (type && accepted.includes(type) && /^\/[^@]+$/.test(url.pathname) && url.hash === '') {
    return { type, url: url.href };
  }
  const forms = accepted.map((it) => `${it}://USER:PASSWORD@HOST:PORT/DATABASE`).join(' or ');
  throw new ToolError(
    `${flag} needs a URL of the form ${forms}. Percent-encode special characters in the password.`,
  );
}
