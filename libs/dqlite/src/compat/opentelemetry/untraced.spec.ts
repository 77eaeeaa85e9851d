import { AsyncResource } from 'node:async_hooks';
import { context, createContextKey, trace } from '@opentelemetry/api';
import { describe, expect, it } from 'vitest';
import { recordSpans } from '../../spans.fixture.js';
import { connectUntraced, untraced } from './untraced.js';

const spans = recordSpans();
const addSpan = (name: string): void => trace.getTracer('test').startSpan(name).end();

/** Like an instrumented connect: it starts a span, and derives the context that its socket then keeps. */
function open(): () => void {
  addSpan('connect');
  return context.with(context.active().setValue(createContextKey('test'), true), () =>
    AsyncResource.bind(() => addSpan('application')),
  );
}

describe.each([
  ['untraced()', async () => untraced(open)],
  ['connectUntraced()', () => connectUntraced(() => Promise.resolve().then(open))],
])('%s', (_name, connect) => {
  it("suppresses the spans of its callback, but not those in a socket's later events", async () => {
    const onEvent = await connect();
    onEvent();
    expect(spans.tree()).toEqual(['application']);
  });
});
