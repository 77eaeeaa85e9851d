/** Compares the classification of every pragma with the program that SQLite compiles for it. */
import Database from 'better-sqlite3';
import { expect, it, onTestFinished } from 'vitest';
import { DqliteError } from '../errors/index.js';
import { classify } from './statement.js';

/** They act on the whole process while they are compiled. */
const GLOBAL = /heap_limit|directory/;

function isRefused(sql: string): boolean {
  try {
    classify(sql);
    return false;
  } catch (error) {
    return error instanceof DqliteError && error.code === 'STATEMENT_REFUSED';
  }
}

it.each([' = 1', '(1)'])(
  'classifies each pragma with the argument "%s" as SQLite runs it',
  (argument) => {
    const database = new Database(':memory:').exec('CREATE TABLE "1" (a)');
    onTestFinished(() => void database.close());
    const names = database.prepare('PRAGMA pragma_list').pluck().all() as string[];

    for (const name of names.filter((it) => !GLOBAL.test(it))) {
      const sql = `PRAGMA ${name}${argument}`;
      if (isRefused(sql)) continue;
      const { reader, readonly } = database.prepare(sql);
      const { useQuery, writes } = classify(sql);
      // The first yields rows without columns, and the second compiles its writes while it runs.
      expect
        .soft([sql, useQuery, writes])
        .toEqual([sql, reader || name === 'incremental_vacuum', !readonly || name === 'optimize']);
    }
  },
);
