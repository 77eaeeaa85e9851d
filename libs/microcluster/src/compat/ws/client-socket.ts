/** Finds the connection of a `ws` client. Nest gives a guard the client, but not the request that opened it. */

/** The socket that `client` has taken over, or `undefined` if it belongs to another library. */
export function socketOf(client: object): object | undefined {
  return Reflect.get(client, '_socket');
}
