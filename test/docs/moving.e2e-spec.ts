/** Follows the guide that moves an existing application and its data into a cluster. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { codeBlocks, commandsOf } from './document.js';
import { Sandbox } from './sandbox.js';

/** The schema and rows as TypeORM's SQLite driver writes them. */
const OLD_DATABASE = `
  CREATE TABLE authors (id integer PRIMARY KEY AUTOINCREMENT NOT NULL, name varchar NOT NULL UNIQUE);
  CREATE TABLE books (id integer PRIMARY KEY AUTOINCREMENT NOT NULL, title varchar NOT NULL,
    added datetime NOT NULL DEFAULT (datetime('now')), authorId integer REFERENCES authors (id));
  INSERT INTO authors (name) VALUES ('Austen');
  INSERT INTO books (title, added, authorId) VALUES ('Emma', '1815-12-23 10:00:00', 1);
`;

const hasShell = await promisify(execFile)('sqlite3', ['--version']).then(
  () => true,
  () => false,
);

it.runIf(hasShell)(
  'the guide moves an existing application and its data',
  async () => {
    await using sandbox = await Sandbox.create();
    const blocks = (await codeBlocks('docs/how-to/move-an-application.md')).filter(
      ({ language }) => language !== 'text',
    );
    const [web = ''] = await freeAddresses(1);
    const script = [
      `sqlite3 books.db "${OLD_DATABASE}"`,
      ...blocks.map(commandsOf),
      'npx microctl --state-dir /tmp/books/1 shutdown',
      'VITEST= npx vitest run --dir src',
    ]
      .join('\n')
      .replaceAll('0.0.0.0:3000', web)
      .replaceAll('127.0.0.1:3000', web);
    const { code, output } = await sandbox.run(await sandbox.relocate(script));
    expect(code, output).toBe(0);
    expect(output).toContain(
      '[{"id":1,"title":"Emma","author":{"id":1,"name":"Austen"},"added":"1815-12-23T10:00:00.000Z"}]',
    );
    expect(output).toMatch(/Tests\s+1 passed/);
    await sandbox.idle();
  },
  400_000,
);
