/** Reads the product's logo. */
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { ConfigurationError } from '@microcluster/nest';
import type { Branding } from '../console-options.js';

const MAX_BYTES = 512 * 1024;
const DEFAULT_LOGO =
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32" width="32" height="32">' +
  '<rect width="32" height="32" rx="8" fill="#3451d1"/>' +
  '<path d="M16 9.5 9 21.5h14z" fill="none" stroke="#fff" stroke-opacity=".6" stroke-width="1.6"/>' +
  '<g fill="#fff"><circle cx="16" cy="9.5" r="3.2"/><circle cx="9" cy="21.5" r="3.2"/>' +
  '<circle cx="23" cy="21.5" r="3.2"/></g></svg>';
/** The patterns match the file as Latin-1 text without NUL bytes, which also finds an SVG file in UTF-16. */
const TYPES = [
  ['image/png', /^\x89PNG/],
  ['image/jpeg', /^\xff\xd8\xff/],
  ['image/webp', /^RIFF.{0,4}WEBP/s],
  ['image/svg+xml', /<svg[\s>]/],
] as const;

export interface Logo {
  readonly type: string;
  readonly bytes: Buffer;
}

/** @throws ConfigurationError if the logo is unreadable, too large or not an image */
export async function readLogo(source: Branding['logo']): Promise<Logo> {
  const name = source instanceof Uint8Array ? 'logo' : `logo ${String(source)}`;
  const invalid = (reason: string, options?: ErrorOptions): Error =>
    new ConfigurationError(
      `The console's ${name} ${reason}. Set logo to an SVG, PNG, JPEG or WebP file of at most 512 KiB`,
      options,
    );
  const bytes = await bytesOf(source).catch((cause: unknown) => {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw invalid(`cannot be read (${reason})`, { cause });
  });
  if (bytes.length > MAX_BYTES) throw invalid('is too large');
  const text = bytes.toString('latin1').replaceAll('\0', '');
  const [type] = TYPES.find(([, pattern]) => pattern.test(text)) ?? [];
  if (type === undefined) throw invalid('is not an image');
  return { type, bytes };
}

/** Reads one byte more than the limit, at most. */
async function bytesOf(source: Branding['logo']): Promise<Buffer> {
  if (source === undefined) return Buffer.from(DEFAULT_LOGO);
  if (source instanceof Uint8Array) return Buffer.from(source);
  return buffer(createReadStream(source, { end: MAX_BYTES }));
}
