/** Members run on real time, while the application under test runs on the test runner's fake timers. */
import { afterEach, describe, expect, it, vi } from 'vitest';

// Installed before the packages are loaded, as a setup file would do.
vi.useFakeTimers();
const { Test, TestCluster, inject } = await import('./index.js');
const { ItemsAppModule } = await import('./items.fixture.js');
vi.useRealTimers();

const LIMIT = { timeout: 90_000 };
/** A certificate generated at this fake time would already have expired in real time. */
const LONG_AGO = new Date('2000-01-01T00:00:00Z');
const DAY_MS = 24 * 3_600_000;
const CREATE_PEN = { method: 'POST', url: '/1.0/items', payload: { name: 'pen' } } as const;

afterEach(() => {
  vi.useRealTimers();
});

describe.each(['sqlite', 'dqlite'] as const)('a testing module on %s', (engine) => {
  it('starts, serves and closes, and leaves the fake clock to the test', LIMIT, async () => {
    vi.useFakeTimers({ now: LONG_AGO });
    const options = { bootstrap: true, daemon: { engine } };
    const module = await Test.createTestingModule({ imports: [ItemsAppModule] }, options).compile();
    const app = await module.createNestApplication().init();
    try {
      const reminder = vi.fn<() => void>();
      setTimeout(reminder, DAY_MS);
      expect((await inject(app, CREATE_PEN)).statusCode).toBe(200);
      expect(reminder).not.toHaveBeenCalled();

      await vi.runAllTimersAsync();

      expect(reminder).toHaveBeenCalledOnce();
      expect(Date.now()).toBe(LONG_AGO.getTime() + DAY_MS);
      const list = await inject(app, { url: '/1.0/items' });
      expect(list.json()).toMatchObject({ metadata: [{ name: 'pen' }] });
    } finally {
      await app.close();
    }
  });
});

it('a test cluster forms and fails over under fake timers', LIMIT, async () => {
  vi.useFakeTimers({ now: LONG_AGO });
  await using cluster = await TestCluster.create(ItemsAppModule);
  await vi.advanceTimersByTimeAsync(DAY_MS);

  await cluster.kill((await cluster.leader()).number);
  const leader = await cluster.leader();

  expect((await leader.inject(CREATE_PEN)).statusCode).toBe(200);
});

it('fake timers can be installed and removed while a member runs', LIMIT, async () => {
  const original = setImmediate;
  const options = { bootstrap: true };
  const module = await Test.createTestingModule({ imports: [ItemsAppModule] }, options).compile();
  const app = await module.createNestApplication().init();

  vi.useFakeTimers();
  expect((await inject(app, CREATE_PEN)).statusCode).toBe(200);
  vi.useRealTimers();
  await app.close();

  expect(setImmediate).toBe(original);
});
