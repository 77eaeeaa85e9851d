const MAX_LABEL_LENGTH = 63;

/** Counts up from `name` until a name is not taken: `dns-2` follows `dns`, and `n2` follows `n1`. Ignores case. */
export function freeName(name: string, taken: readonly string[]): string {
  const [label = '', ...domain] = name.split('.');
  const digits = /\d{1,9}$/.exec(label)?.[0] ?? '';
  const stem = label.slice(0, label.length - digits.length);
  for (let number = Number(digits || 1) + 1; ; number += 1) {
    const suffix = digits === '' ? `-${number}` : String(number).padStart(digits.length, '0');
    const next = [stem.slice(0, MAX_LABEL_LENGTH - suffix.length) + suffix, ...domain].join('.');
    if (!taken.some((other) => isSameName(other, next))) return next;
  }
}

/** The cluster rejects a name that differs from a member's only in case. */
export function isSameName(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
