import { expect, it, onTestFinished, vi } from 'vitest';
import { progress } from './progress.mjs';

it('names the running steps until the last one has ended', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const after = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
  const lines: string[] = [];
  const step = progress((line) => lines.push(line));

  const steps = Promise.allSettled([
    step('the engine', after(25_000)),
    step(
      'npm',
      after(15_000).then(() => Promise.reject(new Error('offline'))),
    ),
  ]);
  await vi.advanceTimersByTimeAsync(60_000);

  expect(await steps).toMatchObject([{ status: 'fulfilled' }, { status: 'rejected' }]);
  expect(lines).toEqual(['10 s: waiting for the engine and npm', '20 s: waiting for the engine']);
});
