import { expect, it } from 'vitest';
import { DropLog } from './drop-log.js';

it('logs the first drops at once, and the later ones in a summary', async () => {
  const lines = [];
  const log = new DropLog({ warn: (line) => lines.push(line) });
  for (const topic of ['a', 'b', 'a']) log.add('n2', 'queue-full', topic);
  await expect.poll(() => lines).toMatchObject([{ member: 'n2', count: 3, topics: 'a, b' }]);
  log.add('n2', 'queue-full', 'c');
  log.add('n3', 'unreachable', 'c');
  await expect.poll(() => lines).toMatchObject([{ member: 'n2' }, { member: 'n3' }]);
  log.flush();
  expect(lines.slice(2)).toMatchObject([{ member: 'n2', count: 1, topics: 'c' }]);
});
