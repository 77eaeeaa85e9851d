import { describe, expect, it } from 'vitest';
import { readAhead } from './read-ahead.js';

/** A source that records its progress in `notes`. */
async function* counted(notes: string[], last: number, failure?: Error) {
  try {
    for (let item = 1; item <= last; item += 1) {
      notes.push(`made ${item}`);
      yield item;
    }
    if (failure !== undefined) throw failure;
  } finally {
    notes.push('ended');
  }
}

describe('readAhead', () => {
  it('fetches exactly one item ahead', async () => {
    const notes: string[] = [];
    for await (const item of readAhead(counted(notes, 3))) {
      await Promise.resolve();
      notes.push(`took ${item}`);
    }
    expect(notes).toEqual(['made 1', 'made 2', 'took 1', 'made 3', 'took 2', 'ended', 'took 3']);
  });

  it('closes the source when the loop exits', async () => {
    const notes: string[] = [];
    for await (const item of readAhead(counted(notes, 9))) if (item === 2) break;
    expect(notes).toEqual(['made 1', 'made 2', 'made 3', 'ended']);
  });

  it("throws the source's error after the preceding items", async () => {
    const failure = new Error('the source broke');
    const taken: number[] = [];
    const read = async () => {
      for await (const item of readAhead(counted([], 2, failure))) taken.push(item);
    };
    await expect(read()).rejects.toBe(failure);
    expect(taken).toEqual([1, 2]);
  });
});
