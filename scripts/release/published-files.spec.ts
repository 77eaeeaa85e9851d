import { expect, it } from 'vitest';
import { parseRepository, publishedReadme, publishedTypes } from './published-files.mjs';

const repository = 'https://example.org/team/cluster';
const origin = { repository, version: '1.2.3', folder: 'libs/cli' };
const TAG = `${repository}/blob/v1.2.3`;

it.each([repository, `${repository}/`, `${repository}.git`, `git+${repository}.git`])(
  'accepts the repository %s',
  (address) => {
    expect(parseRepository(address)).toBe(repository);
  },
);

it.each([
  '',
  'team/cluster',
  'https://example.org',
  'http://example.org/team/cluster',
  'git@example.org:team/cluster.git',
  'https://user:token@example.org/team/cluster',
  "https://example.org/team/it's",
])('rejects the repository "%s"', (address) => {
  expect(() => parseRepository(address)).toThrow("must be the repository's HTTPS address");
});

it('points only the relative links of a README to the tag', () => {
  const kept = '[a](#usage) [b](https://example.com/docs)';

  expect(publishedReadme(`${kept} [c](../../docs/install.md#b) [d](src)`, origin)).toBe(
    `${kept} [c](${TAG}/docs/install.md#b) [d](${TAG}/libs/cli/src)`,
  );
});

it('replaces only the paths of the manual in docstrings', () => {
  const kept = "'https://example.com/docs/install.md', 'docs/file.txt'";

  expect(publishedTypes(`${kept}, '(see docs/develop/retry-safely.md#c)'`, origin)).toBe(
    `${kept}, '(see ${TAG}/docs/develop/retry-safely.md#c)'`,
  );
});
