import { MicroclusterModule } from '@microcluster/nest';
import { Test } from '@microcluster/testing';
import { expect, it } from 'vitest';
import { ConsolePage } from './decorators.js';
import { PagesModule } from './pages.module.js';

@ConsolePage('Volumes')
class VolumesPage {
  list() {
    return [];
  }
}

async function warningsOf(providers, modules = []) {
  const warnings = [];
  const logger = { log() {}, error() {}, warn: (entry) => warnings.push(entry) };
  const root = MicroclusterModule.forRoot({ stateDir: 'unused', version: '1.0.0' });
  const module = await Test.createTestingModule(
    {
      imports: [root, ...modules],
      providers,
    },
    { logger },
  ).compile();
  await (await module.createNestApplication().init()).close();
  return warnings.filter(({ event }) => event === 'module-missing');
}

it('warns once about a page without the console', async () => {
  expect(
    await warningsOf([VolumesPage, { provide: 'alias', useExisting: VolumesPage }]),
  ).toMatchObject([
    { class: 'VolumesPage', advice: expect.stringContaining('ConsoleModule.forRoot()') },
  ]);
});

it('does not warn with the console, or about an unused page', async () => {
  expect(await warningsOf([VolumesPage], [PagesModule])).toEqual([]);
  expect(await warningsOf([])).toEqual([]);
});
