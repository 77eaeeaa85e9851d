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

/** The files of the guide's application that the move does not change. */
const APPLICATION = [
  `// src/book.entity.ts
import { Column, CreateDateColumn, Entity, ManyToOne, PrimaryGeneratedColumn } from 'typeorm';

@Entity('authors')
export class Author {
  @PrimaryGeneratedColumn()
  id: number;

  @Column({ unique: true })
  name: string;
}

@Entity('books')
export class Book {
  @PrimaryGeneratedColumn()
  id: number;

  @Column()
  title: string;

  @ManyToOne(() => Author, { cascade: true, eager: true })
  author: Author;

  @CreateDateColumn()
  added: Date;
}
`,
  `// src/books.controller.ts
import { Body, Controller, Get, Post } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { Author, Book } from './book.entity.js';

@Controller('books')
export class BooksController {
  constructor(
    @InjectRepository(Book) private readonly books: Repository<Book>,
    @InjectRepository(Author) private readonly authors: Repository<Author>,
  ) {}

  @Get()
  list(): Promise<Book[]> {
    return this.books.find({ order: { id: 'ASC' } });
  }

  @Post()
  async add(@Body() { title, author: name }: { title: string; author: string }): Promise<Book> {
    const author = (await this.authors.findOneBy({ name })) ?? this.authors.create({ name });
    return this.books.save({ title, author });
  }
}
`,
  `// src/books.module.ts
import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Author, Book } from './book.entity.js';
import { BooksController } from './books.controller.js';

@Module({ imports: [TypeOrmModule.forFeature([Author, Book])], controllers: [BooksController] })
export class BooksModule {}
`,
];

/** The application's test, with the changes that the guide describes in prose. */
const SPEC = `// src/app.spec.ts
import { Test } from '@microcluster/testing'; // instead of '@nestjs/testing'
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { AppModule } from './app.module.js';

let app: NestFastifyApplication;

beforeEach(async () => {
  const module = await Test.createTestingModule(
    { imports: [AppModule] },
    { bootstrap: true }, // opens the database
  ).compile();
  app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter());
  await app.init();
});

afterEach(async () => {
  await app.close();
});

it('adds a book', async () => {
  const payload = { title: 'Emma', author: 'Austen' };
  const response = await app.inject({ method: 'POST', url: '/books', payload });
  expect(response.statusCode).toBe(201);
  expect(response.json()).toMatchObject({ id: 1, title: 'Emma', author: { name: 'Austen' } });
});
`;

const hasShell = await promisify(execFile)('sqlite3', ['--version']).then(
  () => true,
  () => false,
);

it.runIf(hasShell)(
  'the guide moves an existing application and its data',
  async () => {
    await using sandbox = await Sandbox.create();
    for (const source of APPLICATION) await sandbox.addSource(source);
    const blocks = (await codeBlocks('docs/develop/move-an-application.md')).filter(
      ({ language }) => language !== 'text',
    );
    const [web = ''] = await freeAddresses(1);
    const script = [
      `sqlite3 books.db "${OLD_DATABASE}"`,
      ...blocks.map(commandsOf),
      'npx microctl --state-dir /var/tmp/books/1 shutdown',
      commandsOf({ language: 'ts', text: SPEC }),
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
