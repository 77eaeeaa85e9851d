/** Parses, rounds and formats decimal numbers without floating-point arithmetic. */

/** The number `units / 10 ** scale`. The scale is not negative. */
export interface Decimal {
  readonly units: bigint;
  readonly scale: number;
}

/** The bounds keep the arithmetic cheap for any input. */
const DECIMAL = /^([+-]?)(?=\.?\d)(\d{0,1000})(?:\.(\d{0,1000}))?(?:e([+-]?\d{1,3}))?$/i;

/** @returns undefined if the text is not a finite number */
export function parseDecimal(text = ''): Decimal | undefined {
  const match = DECIMAL.exec(text.trim());
  if (match === null) return undefined;
  const [, sign, whole, fraction = '', exponent = '0'] = match;
  const scale = fraction.length - Number(exponent);
  return rescale({ units: BigInt(`${sign}${whole}${fraction}`), scale }, Math.max(scale, 0));
}

/** Rounds half away from zero, as PostgreSQL and MySQL do. */
export function rescale({ units, scale: from }: Decimal, scale: number): Decimal {
  const factor = 10n ** BigInt(Math.abs(scale - from));
  if (scale >= from) return { units: units * factor, scale };
  return { units: (units + (units < 0n ? -factor : factor) / 2n) / factor, scale };
}

export function formatDecimal({ units, scale }: Decimal): string {
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, '0');
  const text = scale === 0 ? digits : `${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
  return units < 0n ? `-${text}` : text;
}

/** The float that prints as exactly this decimal, if there is one. There always is for up to 15 significant digits. */
export function toExactFloat(decimal: Decimal): number | undefined {
  const float = Number(formatDecimal(decimal));
  const printed = parseDecimal(String(float));
  if (printed === undefined || printed.scale > decimal.scale) return undefined;
  return rescale(printed, decimal.scale).units === decimal.units ? float : undefined;
}

/** The number of digits after the point, without trailing zeros. */
export function significantPlaces(text: string): number {
  let { units = 0n, scale = 0 } = parseDecimal(text) ?? {};
  for (; scale > 0 && units % 10n === 0n; scale -= 1) units /= 10n;
  return scale;
}
