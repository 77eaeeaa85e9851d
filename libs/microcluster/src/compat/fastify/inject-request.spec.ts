import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { injectRequest } from './inject-request.js';

function reportCompletion(request, response) {
  const before = request.complete;
  request.resume().on('end', () => response.end(JSON.stringify([before, request.complete])));
}

it.each([
  ['no body', undefined, true],
  ['a JSON body', { name: 'a' }, true],
  ['a streamed body', Readable.from(['a']), false],
])('marks a request with %s as complete once it has arrived', async (_name, payload, atOnce) => {
  const response = await injectRequest(reportCompletion, { method: 'PUT', url: '/', payload });

  expect(response.json()).toEqual([atOnce, true]);
});
