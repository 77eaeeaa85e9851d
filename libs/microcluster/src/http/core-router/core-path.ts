/** A Core API path pattern with `{name}` parameters. It is matched against the raw request path. */
import { MicroclusterError } from '../../errors/microcluster-error.js';

const VARIABLE = /^\{([A-Za-z]\w*)\}$/;

/** Literal segments must match byte for byte. A parameter matches any non-empty segment. */
export class CorePath {
  private readonly parts: readonly string[];

  constructor(pattern: string) {
    this.parts = pattern.split('/');
  }

  /** The number of parameters. */
  get variables(): number {
    return this.parts.filter((part) => VARIABLE.test(part)).length;
  }

  /** Whether both patterns match the same paths. */
  isSameAs(other: CorePath): boolean {
    return (
      this.parts.length === other.parts.length &&
      this.parts.every((part, index) => {
        const theirs = other.parts[index] ?? '';
        return part === theirs || (VARIABLE.test(part) && VARIABLE.test(theirs));
      })
    );
  }

  /**
   * Returns the percent-decoded parameter values.
   *
   * @returns `undefined` if the path does not match
   * @throws MicroclusterError `MALFORMED_URL` if a value has invalid percent-encoding
   */
  match(path: string): Readonly<Record<string, string>> | undefined {
    const sent = path.split('/');
    if (sent.length !== this.parts.length) return undefined;
    const params: Record<string, string> = {};
    for (const [index, part] of this.parts.entries()) {
      const value = sent[index] ?? '';
      const name = VARIABLE.exec(part)?.[1];
      if (name === undefined) {
        if (part !== value) return undefined;
      } else {
        if (value === '') return undefined;
        params[name] = decode(value);
      }
    }
    return params;
  }
}

function decode(value: string): string {
  try {
    return decodeURIComponent(value);
  } catch (cause) {
    throw new MicroclusterError('MALFORMED_URL', {}, { cause });
  }
}
