import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { parameters, setParameters } from '../../shell/parameters.js';

/** A search can read a whole table, so it waits for a pause in the typing. */
const PAUSE_MS = 250;

/** Edits the URL's parameter `search`. */
export function SearchBox({ label }: { readonly label: string }): JSX.Element {
  const search = parameters.value.get('search') ?? '';
  const input = useRef<HTMLInputElement>(null);
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => {
    const isTyping = timer.current !== undefined;
    if (input.current !== null && !isTyping && input.current.value.trim() !== search) {
      input.current.value = search;
    }
  }, [search]);
  useEffect(() => () => clearTimeout(timer.current), []);
  const onInput = (): void => {
    clearTimeout(timer.current);
    timer.current = setTimeout(() => {
      timer.current = undefined;
      setParameters({ search: input.current?.value.trim() || undefined, offset: undefined });
    }, PAUSE_MS);
  };
  return (
    <input
      ref={input}
      type="search"
      aria-label={label}
      placeholder="Search"
      maxLength={200}
      onInput={onInput}
    />
  );
}
