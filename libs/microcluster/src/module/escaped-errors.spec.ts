/** How errors of a real database in a handler appear in the response. */
import { Controller, Get, Param } from '@nestjs/common';
import { InjectDataSource } from '@nestjs/typeorm';
import type { DataSource } from 'typeorm';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CoreApi, ServeUnix } from '../http/access/decorators.js';
import { TestApplication } from './application.fixture.js';

const STATEMENTS: Readonly<Record<string, string>> = {
  duplicate: "INSERT INTO volumes VALUES ('a'), ('a')",
  nothing: 'INSERT INTO volumes VALUES (NULL)',
  wrong: 'SELECT * FROM nowhere',
  refused: 'PRAGMA journal_mode = DELETE',
};

@CoreApi()
@ServeUnix()
@Controller('statements')
class Statements {
  constructor(@InjectDataSource() private readonly dataSource: DataSource) {}

  @Get(':name') async run(@Param('name') name: string): Promise<void> {
    await this.dataSource.query('CREATE TABLE IF NOT EXISTS volumes (name TEXT NOT NULL UNIQUE)');
    await this.dataSource.query(STATEMENTS[name] ?? '');
  }
}

let application: TestApplication;
beforeAll(async () => {
  application = await TestApplication.start({}, { controllers: [Statements] });
  await application.bootstrap();
});
afterAll(() => application[Symbol.asyncDispose]());

it.each([
  ['duplicate', 409, 'Conflict', 'CONSTRAINT'],
  ['nothing', 400, 'Bad Request', 'CONSTRAINT'],
  ['wrong', 500, 'Internal server error', 'SQL'],
  ['refused', 500, 'Internal server error', 'STATEMENT_REFUSED'],
])('%s: %d %s, with the code %s', async (name, status, error, code) => {
  const response = await application.app.inject(`/statements/${name}`);
  expect(response.json()).toMatchObject({ error_code: status, error });
  expect(response.headers['x-microcluster-error']).toBe(code);
});
