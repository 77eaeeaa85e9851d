/** Reads and writes the elements of S3's XML documents, in which no element contains another of the same name. */

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
};

/** The unparsed content of each element with this name. */
export function elementsOf(xml: string, name: string): string[] {
  const [, ...opened] = xml.split(new RegExp(`<${name}(?:\\s[^<>]*)?>`));
  return opened.flatMap((rest) => {
    const end = rest.indexOf(`</${name}>`);
    return end === -1 ? [] : [rest.slice(0, end)];
  });
}

/** The text of the first element with this name. */
export function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replaceAll(
    /&(?:#(\d{1,6}|x[0-9a-f]{1,5})|(amp|lt|gt|quot|apos));/gi,
    (entity, code: string | undefined, named: string) =>
      code === undefined ? (ENTITIES[named] ?? entity) : String.fromCodePoint(Number(`0${code}`)),
  );
}

export function element(name: string, text: string): string {
  return `<${name}>${text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</${name}>`;
}
