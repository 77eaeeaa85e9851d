import { DqliteDataSource } from '@microcluster/dqlite';
import { ScopeCatalog } from '@microcluster/nest';
import { Injectable, Scope } from '@nestjs/common';
import { DiscoveryModule } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { describe, expect, it } from 'vitest';
import { ConsoleAction, ConsolePage } from './decorators.js';
import { PageRegistry } from './page-registry.js';

function pageWith(options?, action?, title = 'Volumes') {
  @ConsolePage(title, options)
  class VolumesPage {
    list() {
      return [];
    }

    @ConsoleAction('Resize', action)
    resize() {}
  }
  return VolumesPage;
}

async function start(...providers) {
  const scopes = new ScopeCatalog({ pages: { description: 'Pages' } });
  const module = await Test.createTestingModule({
    imports: [DiscoveryModule],
    providers: [
      PageRegistry,
      { provide: ScopeCatalog, useValue: scopes },
      { provide: DqliteDataSource, useValue: {} },
      ...providers,
    ],
  }).compile();
  await module.init();
  return module.get(PageRegistry).all.map(({ declaration }) => declaration);
}

describe('the declaration of a page', () => {
  it('derives the ID from the title, and is closed by default', async () => {
    const page = pageWith({ scope: 'status' }, undefined, ' Volumes & Pièces ');

    expect(await start(page, { provide: 'alias', useExisting: page })).toMatchObject([
      { id: 'volumes-pieces', scope: 'status', actions: [{ id: 'resize', scope: 'pages' }] },
    ]);
  });

  it.each([
    [{ colums: [] }, /@ConsolePage\(\) on VolumesPage: options: Unrecognized key: "colums"/],
    [{ id: 'My Page' }, /id: must be lowercase/],
    [{ columns: [] }, /columns: must have a column/],
    [{ columns: { size: { type: 'size' } } }, /columns\.size\.type: .*"bytes"/],
    [{ columns: { size: { type: 'bytes', tones: {} } } }, /columns\.size: has tones/],
    [{ scope: 'volumes:read' }, /VolumesPage requires the scope "volumes:read", which is not/],
    [{ scope: 'public' }, /scope: must be a scope/],
    [{ scope: 'viewer' }, /declare it with its preset/],
  ])('rejects the options %j', async (options, message) => {
    await expect(start(pageWith(options))).rejects.toThrow(message);
  });

  it.each([
    [{ scope: 'volumes:write' }, /VolumesPage\.resize\(\) requires the scope "volumes:write"/],
    [{ when: true }, /when: must be a function/],
    [{ on: 'page', when: () => true }, /a page action has no row/],
    [{ fields: { a: { type: 'select' } } }, /fields\.a: must have choices/],
    [{ fields: { a: { type: 'number', default: 'one' } } }, /fields\.a\.default: must be a number/],
    [
      { fields: { a: { type: 'number', multiline: true } } },
      /only one of a type, multiline and file/,
    ],
    [{ fields: { a: { maxBytes: 1 } } }, /maxBytes only with multiline or file/],
    [{ fields: { a: { file: true, maxBytes: 2 ** 22 } } }, /2 MiB together/],
    [{ fields: { a: { type: 'password', prefill: true } } }, /cannot be prefilled/],
    [{ on: 'page', fields: { a: { prefill: true } } }, /a page action has no row/],
    [{ command: 'x {size}' }, /has \{size\}, but its placeholders can be: \{id\}/],
    [{ fields: { a: { type: 'password' } }, command: 'x {a}' }, /has \{a\}/],
  ])('rejects the action %j', async (action, message) => {
    await expect(start(pageWith({}, action))).rejects.toThrow(message);
  });

  it('rejects a class that cannot be a page', async () => {
    @ConsolePage('Empty')
    class WithoutList {}
    class WithoutPage {
      @ConsoleAction('Run')
      run() {}
    }
    @Injectable({ scope: Scope.REQUEST })
    class PerRequest extends pageWith() {}

    await expect(start(WithoutList)).rejects.toThrow('needs a list() method');
    await expect(start(WithoutPage)).rejects.toThrow('add @ConsolePage() to the class');
    await expect(start(PerRequest)).rejects.toThrow('request-scoped');
    await expect(start(pageWith(), pageWith())).rejects.toThrow('has the ID "volumes" too');
    await expect(start(pageWith({}, {}, '卷'))).rejects.toThrow('the title gives no ID');
  });
});
