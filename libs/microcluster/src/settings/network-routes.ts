/** Lets a test route connections between members through a proxy, to partition or slow down the network. */

/** Maps a member's address to the `ip:port` to dial instead. */
export type Routes = Readonly<Record<string, string>>;

/** Returns the `via` field of a client target, if connections to `address` are rerouted. */
export function routeTo(
  address: string,
  { routes = {} }: { readonly routes?: Routes },
): { readonly via?: string } {
  const via = routes[address];
  return via === undefined ? {} : { via };
}
