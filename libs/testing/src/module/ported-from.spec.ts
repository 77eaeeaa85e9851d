import { MicroclusterModule } from '@microcluster/nest';
import { DataSource, EntitySchema } from 'typeorm';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Test } from '../index.js';

const Visit = new EntitySchema({
  name: 'Visit',
  columns: { at: { type: 'timestamp', primary: true } },
});

it.each([
  [{}, 1],
  [{ portedFrom: 'mysql' }, 0],
] as const)(
  'passes on the options %j, and logs %i hints about portedFrom',
  async (typeorm, hints) => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    const logger = { log: () => undefined, warn, error: warn };
    const root = MicroclusterModule.forRootAsync({
      entities: [Visit],
      useFactory: () => ({ version: '1', typeorm }),
    });
    const module = await Test.createTestingModule(
      { imports: [root] },
      { bootstrap: true, logger },
    ).compile();
    onTestFinished(() => module.close());
    await module.init();
    expect(module.get(DataSource).options).toMatchObject(typeorm);
    const logged = warn.mock.calls
      .map((call) => JSON.stringify(call))
      .filter((it) => it.includes('portedFrom'));
    expect(logged).toEqual(Array(hints).fill(expect.stringContaining('ported-from-missing')));
  },
);
