/**
 * Like `{ ...base, ...added }`, for code that runs for each statement. In Node 20, a literal that starts with a spread and
 * adds a property gets a new hidden class every time. That takes eight times as long, and slows down every reader.
 */
export function merged<Base extends object, const Added extends object>(
  base: Base,
  added: Added,
): Omit<Base, keyof Added> & Added {
  return Object.assign({}, base, added);
}
