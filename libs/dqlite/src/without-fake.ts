/**
 * Returns the original of a timer function or clock that a test runner may have replaced. Vitest and Jest both use
 * `@sinonjs/fake-timers`, which keeps the original as `fake.clock._<name>`.
 *
 * @param name the name of the global, such as `setTimeout`
 */
export function withoutFake<T>(value: T, name: string): T {
  const { clock }: { readonly clock?: Record<string, T> } = Object(value);
  return clock?.[`_${name}`] ?? value;
}
