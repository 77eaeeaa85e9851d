/** The response body of every server. */
export function item() {
  return { id: 17, name: 'An oak chair', price: 120, tags: ['wood', 'kitchen'] };
}
