/** Prints the results of `microctl sql` as they arrive. */
import type { SqlBatch, SqlStreamLine, StoredCell } from '@microcluster/nest/internal/protocol';
import { SqlTable } from './table.js';

export class ResultPrinter {
  private isNumbered = false;
  private index = 0;
  private table: SqlTable | undefined;

  constructor(private readonly out: (text: string) => void) {}

  print(line: SqlStreamLine): void {
    if (Array.isArray(line)) this.table?.add(line.map(storedText));
    else if ('statements' in line) this.isNumbered = line.statements > 1;
    else if ('columns' in line) {
      this.printHeading();
      this.table = new SqlTable(line.columns, this.out);
    } else this.endResult(line.rows_affected);
  }

  /** Prints the response of a daemon that has already converted the values. */
  printBatch({ Results: results }: SqlBatch): void {
    this.print({ statements: results?.length ?? 0 });
    for (const { type, columns, rows, rows_affected } of results ?? []) {
      if (type === 'select') this.print({ columns: columns ?? [] });
      for (const row of rows ?? []) this.print(row.map(convertedCell));
      this.print({ rows_affected });
    }
  }

  private endResult(affected: number): void {
    if (this.table === undefined) {
      this.printHeading();
      this.out(`Rows affected: ${affected}\n`);
    } else this.table.end();
    if (this.isNumbered) this.out('\n');
    this.table = undefined;
    this.index += 1;
  }

  private printHeading(): void {
    if (this.isNumbered) this.out(`=> Query ${this.index}:\n\n`);
  }
}

function storedText(cell: StoredCell): string {
  if (cell === null) return 'NULL';
  return typeof cell === 'string' ? cell : cell.sql;
}

function convertedCell(value: unknown): StoredCell {
  if (value === null || value === undefined) return null;
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}
