import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { parseConsoleOptions } from '../console-options.js';
import { ConsoleFiles } from './console-files.js';

const SVG = '<?xml version="1.0"?>\r\n<svg xmlns="http://www.w3.org/2000/svg"/>';

function filesWith(options = {}) {
  return new ConsoleFiles(
    parseConsoleOptions(options).branding,
    { hasUsers: false },
    { all: [{ declaration: { id: 'records' } }] },
  );
}

describe('the files of the console', () => {
  it('writes the title into the page as text', async () => {
    const files = filesWith({ title: '"></title><b>$& {{command}}', command: 'npx notesctl' });
    const page = String((await files.serve({ path: '/', headers: {} })).body);
    expect(page).toContain(
      '<title>&#34;&#62;&#60;/title&#62;&#60;b&#62;$&#38; {{command}}</title>',
    );
    expect(page).toContain('content="npx notesctl"');
  });

  it('fails the startup if the start page does not exist', async () => {
    await expect(filesWith({ startPage: 'Records' }).onModuleInit()).rejects.toThrow(
      'startPage must be one of overview, records',
    );
  });

  it('compresses a file if the client accepts it, and supports revalidation', async () => {
    const files = filesWith();
    const get = (headers) => files.serve({ path: '/console.css', headers });
    const plain = await get({ 'accept-encoding': 'gzip;q=0, identity' });
    const compressed = await get({ 'accept-encoding': 'br, gzip' });
    expect(gunzipSync(compressed.body).equals(plain.body)).toBe(true);
    expect(await get({ 'if-none-match': plain.headers.ETag })).toMatchObject({ status: 304 });
  });

  it.each(['/../package.json', '/index.js', '/constructor'])('does not serve %s', async (path) => {
    expect(await filesWith().serve({ path, headers: {} })).toBeUndefined();
  });
});

describe('the logo', () => {
  it.each([
    ['an SVG file', Buffer.from(SVG), 'image/svg+xml'],
    ['an SVG file with a BOM', Buffer.from(`\uFEFF${SVG}`), 'image/svg+xml'],
    ['an SVG file in UTF-16', Buffer.from(`\uFEFF${SVG}`, 'utf16le'), 'image/svg+xml'],
    ['a PNG file', Buffer.from('89504e470d0a1a0a', 'hex'), 'image/png'],
    ['a WebP file', Buffer.from('RIFF\x10\0\0\0WEBPVP8 '), 'image/webp'],
  ])('can be %s, and runs no script', async (_, logo, type) => {
    const { headers } = await filesWith({ logo }).serve({ path: '/logo', headers: {} });
    expect(headers['Content-Type']).toBe(type);
    expect(headers['Content-Security-Policy']).toContain('sandbox');
  });

  it.each([
    ['missing.svg', /logo missing.svg cannot be read \(ENOENT/],
    [new URL('https://example.com/logo.png'), /cannot be read/],
    [fileURLToPath(new URL('../../LICENSE', import.meta.url)), /LICENSE is not an image/],
    ['/dev/zero', /is too large/],
  ])('fails the startup if it is %s', async (logo, message) => {
    await expect(filesWith({ logo }).onModuleInit()).rejects.toThrow(message);
  });
});

it('lists every invalid option', () => {
  expect(() => parseConsoleOptions({ title: ' ', command: 'a;b', port: 1 })).toThrow(
    /title must be one line.*command must be a command.*"port"/,
  );
});
