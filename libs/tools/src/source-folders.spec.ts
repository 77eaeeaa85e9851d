import { expect, it } from 'vitest';
import { folderWith } from './bundle/folder.fixture.js';
import { sourceFolders } from './source-folders.js';

const MONOREPO = {
  sourceRoot: 'apps/shop/src',
  projects: {
    admin: { type: 'application', root: 'apps/admin', sourceRoot: 'apps/admin/src' },
    shop: { type: 'application', root: 'apps/shop', sourceRoot: 'apps/shop/src' },
    common: { type: 'library', root: 'libs/common', sourceRoot: './libs/common/src/' },
  },
};

it.each([
  ['dist/apps/admin/main.js', 'apps/admin/src'],
  ['dist/apps/shop/apps/shop/src/main.js', 'apps/shop/src'],
  ['dist/main.js', 'apps/shop/src'],
])('finds the application of %s in a monorepo', (main, application) => {
  expect(sourceFolders(folderWith({ 'nest-cli.json': MONOREPO }), main)).toEqual({
    application,
    libraries: ['libs/common/src'],
    all: ['src', 'apps/admin/src', 'apps/shop/src', 'libs/common/src'],
  });
});

it.each(['{', {}, { sourceRoot: '.' }, { sourceRoot: '../src' }, { sourceRoot: 'app' }])(
  'uses only src if nest-cli.json is %j',
  (settings) => {
    expect(sourceFolders(folderWith({ 'nest-cli.json': settings }), 'app/dist/main.js')).toEqual({
      application: 'src',
      libraries: [],
      all: ['src'],
    });
  },
);
