/** Loads data, and keeps it current while the tab is visible. */
import { batch, effect, signal, untracked } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { request } from './client.js';
import { delay, isVisible } from './clock.js';

/** The pause between two loads that `refresh()` requests. It limits the requests that a burst of events causes. */
const MIN_PAUSE_MS = 250;
/** How soon a resource without an interval is loaded again after a failure. */
const RETRY_MS = 5_000;

export interface ResourceOptions {
  /** The pause between two loads. By default, the data is loaded when the tab becomes visible, and after an action. */
  readonly everyMs?: number;
  /** Also load it after each cluster event. */
  readonly onEvents?: boolean;
  /** Whether a failed load is repeated without a click. Disable it for an expensive request. Default `true`. */
  readonly retries?: boolean;
}

export type Load<T> = (signal: AbortSignal) => Promise<T>;

const active = new Set<Resource<unknown>>();

/** Its properties are backed by signals, so a component that reads one is rendered again when it changes. */
export class Resource<T> {
  readonly #data = signal<T | undefined>(undefined);
  readonly #error = signal<unknown>(undefined);
  readonly #loadedAt = signal(0);
  #refresh = new AbortController();
  #version = 0;

  constructor(
    private readonly load: Load<T>,
    readonly options: ResourceOptions = {},
  ) {}

  /** The last result. It remains after a failed load. */
  get data(): T | undefined {
    return this.#data.value;
  }

  /** The error of the last load, or `undefined` if it succeeded. */
  get error(): unknown {
    return this.#error.value;
  }

  /** The browser's time of the last result. */
  get loadedAt(): number {
    return this.#loadedAt.value;
  }

  /** Replaces the data. The result of a load that is in progress is discarded, because it may be older. */
  set(data: T): void {
    this.#version += 1;
    batch(() => {
      this.#data.value = data;
      this.#error.value = undefined;
      this.#loadedAt.value = Date.now();
    });
  }

  /** Loads the data again. If a load is in progress, another one follows it. */
  refresh(): void {
    this.#refresh.abort();
  }

  /** @returns a function that stops the loading */
  start(): () => void {
    active.add(this);
    const stop = effect(() => {
      if (!isVisible.value) return undefined;
      const stopped = new AbortController();
      untracked(() => void this.#poll(stopped.signal));
      return () => stopped.abort();
    });
    return () => {
      active.delete(this);
      stop();
    };
  }

  async #poll(stopped: AbortSignal): Promise<void> {
    // The longest delay that a timer supports.
    const never = 2 ** 31 - 1;
    while (!stopped.aborted) {
      this.#refresh = new AbortController();
      const woken = AbortSignal.any([stopped, this.#refresh.signal]);
      const isLoaded = await this.#loadOnce(stopped);
      const { everyMs = never, retries = true } = this.options;
      await Promise.all([
        delay(isLoaded || !retries ? everyMs : Math.min(everyMs, RETRY_MS), woken),
        delay(MIN_PAUSE_MS, stopped),
      ]);
    }
  }

  async #loadOnce(stopped: AbortSignal): Promise<boolean> {
    const version = this.#version;
    try {
      const data = await this.load(stopped);
      stopped.throwIfAborted();
      if (this.#version === version) this.set(data);
      return true;
    } catch (error) {
      if (!stopped.aborted) this.#error.value = error;
      return false;
    }
  }
}

/** Loads all displayed data again, or only the data that depends on cluster events. */
export function refreshResources(which: 'all' | 'on-events' = 'all'): void {
  for (const resource of active) {
    if (which === 'all' || resource.options.onEvents === true) resource.refresh();
  }
}

/**
 * Runs `load` while the component is mounted.
 *
 * @param key identifies everything that `load` depends on. With `undefined`, nothing is loaded.
 */
export function useLoader<T>(
  key: string | undefined,
  load: Load<T>,
  options?: ResourceOptions,
): Resource<T> {
  const resource = useMemo(() => new Resource(load, options), [key]);
  useEffect(() => (key === undefined ? undefined : resource.start()), [resource]);
  return resource;
}

/** The result of a GET request. With `undefined`, nothing is loaded. */
export function useResource<T>(target: string | undefined, options?: ResourceOptions): Resource<T> {
  return useLoader(target, (signal) => request<T>('GET', target ?? '', { signal }), options);
}
