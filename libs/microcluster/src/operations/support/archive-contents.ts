/** Gathers the files of a support archive, and records what could not be collected. */

/** Something that is not in a support archive. */
export interface MissingItem {
  /** The file or folder in the archive, or a kind of information. */
  readonly item: string;
  readonly reason: string;
}

export class ArchiveContents {
  readonly files = new Map<string, string>();
  readonly missing: MissingItem[] = [];

  addText(file: string, text: string): void {
    this.files.set(file, text);
  }

  addJson(file: string, value: unknown): void {
    // Write 64-bit node IDs as strings, because most readers would round a JSON number.
    const replacer = (_: string, field: unknown): unknown =>
      typeof field === 'bigint' ? String(field) : field;
    this.addText(file, `${JSON.stringify(value, replacer, 2)}\n`);
  }

  addMissing(item: string, reason: string): void {
    this.missing.push({ item, reason });
  }
}
