/** Attributes an error to a field of the request's body, so that a form can show it beside that field. */

const FIELDS = new WeakMap<Error, string>();

/** Returns `error`, which keeps its field if it already has one. */
export function inField<Thrown>(field: string, error: Thrown): Thrown {
  if (error instanceof Error && !FIELDS.has(error)) FIELDS.set(error, field);
  return error;
}

/** Returns the result of `check`, and attributes its error to the field. */
export function checkField<T>(field: string, check: () => T): T {
  try {
    return check();
  } catch (error) {
    throw inField(field, error);
  }
}

export function attributedField(error: unknown): string | undefined {
  return error instanceof Error ? FIELDS.get(error) : undefined;
}
