import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { stateDirectoryPath } from './state-path.js';

describe('the path of a state directory', () => {
  it.each([
    ['/var/lib/itemsd', '/var/lib/itemsd'],
    ['/var/lib/items of today/', '/var/lib/items of today'],
    ['here', path.resolve('here')],
    ['./~/here', path.resolve('~/here')],
  ])('%j is accepted', (text, directory) => {
    expect(stateDirectoryPath(text)).toBe(directory);
  });

  it.each([
    ['/var/lib/itemsd\r', '"/var/lib/itemsd\\r", begins or ends with white space'],
    ['/var/lib/itemsd ', 'white space'],
    [' /var/lib/itemsd', 'white space'],
    ['"/var/lib/itemsd"', 'quotes'],
    ["'/var/lib/itemsd'", 'quotes'],
    ['~/itemsd', 'write it in full'],
    ['$HOME/itemsd', 'write it in full'],
    ['${STATE_DIRECTORY}', 'write it in full'],
    ['/var/lib/$NAME', 'write it in full'],
    ['“/var/lib/itemsd”', 'quotes'],
    ['/var/lib/itemsd\u200b', '"/var/lib/itemsd\\u{200b}", begins or ends with white space'],
    ['/var/lib/items\\ of\\ today', 'backslash'],
    ['%S/itemsd', 'systemd'],
    ['file:///var/lib/itemsd', 'URL'],
    ['/var/lib/itemsd;', 'punctuation'],
    ['/var/lib/itemsd # on the second disk', 'comment'],
  ])('%j is rejected as a likely mistake', (text, reason) => {
    expect(() => stateDirectoryPath(text)).toThrow(reason);
  });

  it("may be unusual if it already holds a member's state", async () => {
    const odd = `${await mkdtemp(path.join(tmpdir(), 'state-'))}/member `;
    onTestFinished(() => rm(path.dirname(odd), { recursive: true }));
    await mkdir(odd);
    expect(() => stateDirectoryPath(odd)).toThrow('white space');
    await writeFile(path.join(odd, 'daemon.yaml'), '');
    expect(stateDirectoryPath(odd)).toBe(odd);
  });

  it.each(['database', 'daemon.yaml', 'truststore/'])(
    'must not be an entry of another state directory, such as %s',
    async (part) => {
      const directory = await mkdtemp(path.join(tmpdir(), 'state-'));
      onTestFinished(() => rm(directory, { recursive: true }));
      expect(stateDirectoryPath(path.join(directory, part))).toContain(directory);
      await writeFile(path.join(directory, 'daemon.yaml'), '');
      expect(() => stateDirectoryPath(path.join(directory, part))).toThrow(
        `is inside the state directory ${directory}; use that directory`,
      );
    },
  );
});
