import { expect, it } from 'vitest';
import { recordingTerminal } from '../terminal.fixture.js';
import { readSqlInput } from './sql-input.js';

const LOAD = `PRAGMA foreign_keys=OFF;\n${'INSERT INTO t VALUES (1);\n'.repeat(5_001)}`;

it.each([
  ['an import', 'CREATE VIEW v AS\nSELECT 1;'],
  ['an import', `INSERT INTO t VALUES ('returning customer');`],
  ['an import', 'WITH n AS (SELECT 1) INSERT INTO t SELECT * FROM n;'],
  ['one request', 'PRAGMA integrity_check;'],
  ['one request', 'PRAGMA table_info(t);'],
  ['one request', '/* total */ SELECT count(*) FROM t;'],
  ['one request', 'DELETE FROM t RETURNING *;'],
])('sends a long script as %s if it ends with %s', async (expected, end) => {
  const input = await readSqlInput({
    terminal: recordingTerminal({ input: LOAD + end }),
    signal: new AbortController().signal,
    stateDir: '',
    timeoutMs: 0,
    verbose: false,
  });
  expect(typeof input === 'string' ? 'one request' : 'an import').toBe(expected);
});
