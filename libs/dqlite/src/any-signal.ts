/**
 * Combines abort signals without `AbortSignal.any()`, whose result can miss a timeout. Node 26 garbage-collects a source
 * from `AbortSignal.timeout()` once other code has added and removed a listener on it, as each statement does.
 */
import { getEventListeners } from 'node:events';
import { addAbortHandler, removeAbortHandler } from './abort-handlers.js';

/** Connects a combined signal to its sources, without keeping it alive unless it has listeners. */
interface Link {
  readonly sources: readonly AbortSignal[];
  /** The handler on each source. It refers to the combined signal weakly. */
  readonly abort: (reason: unknown) => void;
  /** A strong reference while the combined signal has listeners, because nothing else may refer to them. */
  listened: AbortController | undefined;
}

/** Refers to links weakly, so that a link with listeners is collected together with its sources. */
const collected = new FinalizationRegistry((weak: WeakRef<Link>) => {
  const link = weak.deref();
  if (link !== undefined) unlink(link);
});

/**
 * Like `AbortSignal.any()`, but never misses the timeout of a source. The result works for as long as your code refers
 * to it or listens to it, and leaves nothing in a long-lived signal after it has been garbage-collected.
 *
 * @param signals `undefined` is ignored
 * @returns a signal that aborts with the reason of the first of `signals` that aborts
 */
export function anySignal(...signals: readonly (AbortSignal | undefined)[]): AbortSignal {
  const sources = signals.filter((signal) => signal !== undefined);
  const aborted = sources.find((source) => source.aborted);
  if (aborted !== undefined) return AbortSignal.abort(aborted.reason);
  const controller = new AbortController();
  const link = linkTo(sources, new WeakRef(controller));
  collected.register(controller, new WeakRef(link));
  trackListeners(controller, link);
  return controller.signal;
}

function linkTo(sources: readonly AbortSignal[], controller: WeakRef<AbortController>): Link {
  const abort = (reason: unknown): void => {
    unlink(link);
    controller.deref()?.abort(reason);
  };
  const link: Link = { sources, abort, listened: undefined };
  for (const source of sources) addAbortHandler(source, abort);
  return link;
}

function unlink({ sources, abort }: Link): void {
  for (const source of sources) removeAbortHandler(source, abort);
}

/** A signal does not report its listeners, so this wraps its methods. They also keep its controller alive. */
function trackListeners(controller: AbortController, link: Link): void {
  const { signal } = controller;
  const update = (): void => {
    link.listened = getEventListeners(signal, 'abort').length > 0 ? controller : undefined;
  };
  signal.addEventListener = (...args: Parameters<EventTarget['addEventListener']>): void => {
    EventTarget.prototype.addEventListener.apply(signal, args);
    update();
  };
  signal.removeEventListener = (...args: Parameters<EventTarget['removeEventListener']>): void => {
    EventTarget.prototype.removeEventListener.apply(signal, args);
    update();
  };
}
