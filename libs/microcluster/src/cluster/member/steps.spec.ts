import { describe, expect, it, vi } from 'vitest';
import { Failpoints } from './failpoints.js';
import { StepRun, type Step } from './steps.js';

const NAMES = ['join:noted', 'join:prepared', 'join:admitted'] as const;

function operation(failpoints = new Failpoints()) {
  const seen: string[] = [];
  const logger = { debug: vi.fn<(entry: unknown) => void>(), error: vi.fn<() => void>() };
  const step = (done: (typeof NAMES)[number], more: Partial<Step> = {}): Step => ({
    done,
    run: async () => void seen.push(`do ${done}`),
    undo: async () => void seen.push(`undo ${done}`),
    ...more,
  });
  return { seen, logger, step, run: new StepRun({ failpoints, logger }) };
}

describe('the steps of an operation', () => {
  it('run in order, and are logged with their duration', async () => {
    const { seen, logger, step, run } = operation();
    await run.run(NAMES.map((name) => step(name)));
    expect(seen).toEqual(NAMES.map((name) => `do ${name}`));
    expect(logger.debug.mock.calls).toEqual(
      NAMES.map((step) => [{ event: 'step-done', step, tookMs: expect.any(Number) }]),
    );
    expect(run.isDone('join:admitted')).toBe(true);
  });

  it('are undone once each, in reverse order, starting with the one that failed', async () => {
    const { seen, step, run } = operation();
    const failing = step('join:prepared', { run: () => Promise.reject(new Error('no')) });
    const steps = [step('join:noted'), failing, step('join:admitted')];
    await expect(run.run(steps)).rejects.toThrow('no');
    expect(run.isDone('join:prepared')).toBe(false);
    await run.undo();
    await run.undo();
    expect(seen).toEqual(['do join:noted', 'undo join:prepared', 'undo join:noted']);
  });

  it('stop at a failpoint that throws', async () => {
    const { seen, step, run } = operation(
      new Failpoints((point) => {
        if (point === 'join:prepared') throw new Error('stopped');
      }),
    );
    await expect(run.run(NAMES.map((name) => step(name)))).rejects.toThrow('stopped');
    expect(seen).toEqual(['do join:noted', 'do join:prepared']);
  });

  it('are all undone even if one undo fails', async () => {
    const { seen, logger, step, run } = operation();
    const undo = () => Promise.reject(new Error('disk is gone'));
    await run.run([step('join:noted'), step('join:prepared', { undo })]);
    await run.undo();
    expect(seen.at(-1)).toBe('undo join:noted');
    expect(logger.error.mock.calls).toHaveLength(1);
  });
});
