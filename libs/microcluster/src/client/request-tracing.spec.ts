import { describe, expect, it } from 'vitest';
import { inSpan, recordSpans } from '../../../dqlite/src/spans.fixture.js';
import { traceRequest } from './request-tracing.js';

describe('the span of a request to a member', () => {
  const spans = recordSpans();
  const send = () =>
    inSpan('request', () =>
      traceRequest(
        new URL('https://n2:8443'),
        { method: 'GET', path: '/1.0/a?key=secret' },
        async () => ({ statusCode: 200 }),
      ),
    );

  it('omits the query, which may hold a credential', async () => {
    await send();
    expect(spans.named('GET')[0].attributes['url.full']).toBe('https://n2:8443/1.0/a');
  });

  it.each(['onStart', 'onEnd'])(
    'does not fail the request if a processor throws in %s',
    async (callback) => {
      spans.failIn(callback);
      expect(await send()).toEqual({ statusCode: 200 });
    },
  );
});
