import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { RowStream } from './row-stream.js';

it('calls back from close() once the query has ended, also if the stream is closed already', async () => {
  let endings = 0;
  const stream = new RowStream(Readable.from([{ id: 1 }]), async () => void (endings += 1));
  const close = () => new Promise((resolve) => stream.close(() => resolve(endings)));

  expect([await close(), await close()]).toEqual([1, 1]);
});
