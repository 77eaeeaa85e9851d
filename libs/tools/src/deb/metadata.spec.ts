import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { controlFile } from './documents.js';
import { debianVersion, packageMetadata } from './metadata.js';

const MANIFEST = { version: '1.0.0', description: 'A notebook.', author: 'Ops <ops@example.com>' };
const hasDpkg = spawnSync('dpkg', ['--version']).status === 0;

describe('debianVersion', () => {
  it.runIf(hasDpkg)('keeps the order of pre-releases', () => {
    const versions = [
      '0.9.0',
      '1.0.0-0',
      '1.0.0-alpha',
      '1.0.0-alpha.1',
      '1.0.0-alpha.beta',
      '1.0.0-beta.2',
      '1.0.0-beta.11',
      '1.0.0-rc-1+build-5',
      '1.0.0',
      '1.0.10',
    ].map((version) => debianVersion(version) ?? '');
    const unordered = versions.slice(1).filter((version, at) => {
      const args = ['--compare-versions', versions[at] ?? '', 'lt-nl', version];
      return spawnSync('dpkg', args).status !== 0;
    });
    expect(unordered).toEqual([]);
  });
});

describe('packageMetadata', () => {
  it.each([
    'Ops Team <ops@example.com> (https://example.com)',
    { name: 'Ops Team', email: 'ops@example.com' },
  ])('reads the author %j', (author) => {
    expect(packageMetadata({ ...MANIFEST, author }).maintainer).toBe('Ops Team <ops@example.com>');
  });

  it('lists a command for each missing field', () => {
    expect(() => packageMetadata({ version: 'v1', author: 'Ops' })).toThrow(
      /npm pkg set version=.*\n.*npm pkg set description=.*\n.*npm pkg set author=/,
    );
  });

  it('takes the date from SOURCE_DATE_EPOCH', () => {
    expect(packageMetadata(MANIFEST, '86400').date).toEqual(new Date('1970-01-02'));
    expect(() => packageMetadata(MANIFEST, 'today')).toThrow('must be a number of seconds');
  });
});

describe('controlFile', () => {
  const descriptionOf = (description: string): string[] => {
    const metadata = packageMetadata({ ...MANIFEST, description });
    const fields = { name: 'notes', architecture: 'amd64', depends: [], installedKiB: 1 };
    const [, text = ''] = controlFile({ ...metadata, ...fields }).split('\nDescription: ');
    return text.trimEnd().split('\n');
  };

  it('keeps a description with line breaks in its field', () => {
    expect(descriptionOf('A notebook\r\nEssential: yes.')[0]).toBe('notebook Essential: yes');
  });

  it('wraps a long description', () => {
    const [, ...lines] = descriptionOf('word '.repeat(40));
    expect(lines.filter((line) => !/^ \S.{0,77}$/.test(line))).toEqual([]);
    expect(lines.join('').match(/word/g)).toHaveLength(40);
  });
});
