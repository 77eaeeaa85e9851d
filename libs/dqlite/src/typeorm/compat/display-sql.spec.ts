import { describe, expect, it } from 'vitest';
import { parameterizedSql, displaySql } from './display-sql.js';

describe('the SQL of a query builder', () => {
  it('is displayed as TypeORM writes it, and sent with a parameter for every value', () => {
    const sql = 'a = :a AND b = :b AND c > :c AND d IN (:...d) AND e = :e AND f = :unknown';
    const at = new Date('2026-01-02T03:04:05.678Z');
    const given = { a: 1.5, b: true, c: at, d: [1, 'x'], e: () => 'upper(g)' };
    const [display, values] = displaySql({ sql, parameters: given });
    expect(display).toBe(
      'a = 1.5 AND b = ? AND c > ? AND d IN (?, ?) AND e = upper(g) AND f = :unknown',
    );
    expect(values).toEqual([1, '2026-01-02 03:04:05.678', 1, 'x']);
    expect(parameterizedSql(display, values)).toEqual({
      sql: 'a = ? AND b = ? AND c > ? AND d IN (?, ?) AND e = upper(g) AND f = :unknown',
      values: [1.5, true, at, 1, 'x'],
    });
  });

  it('is sent as given if the caller has changed the SQL or the values', () => {
    const [display, values] = displaySql({ sql: 'SELECT :a, :b', parameters: { a: 1, b: 'x' } });
    const limited = `${display} LIMIT 1`;
    expect(parameterizedSql(limited, values)).toEqual({ sql: limited, values });
    values[0] = 'y';
    expect(parameterizedSql(display, values)).toEqual({ sql: 'SELECT 1, ?', values: ['y'] });
  });

  it('can be adjusted for sending without changing the displayed form', () => {
    const [display, values] = displaySql(
      { sql: 'SET x = NOW, y = :y', parameters: { y: 2 } },
      { sql: "SET x = 'today', y = :y", parameters: { y: 2 } },
    );
    expect(display).toBe('SET x = NOW, y = 2');
    expect(parameterizedSql(display, values)).toEqual({
      sql: "SET x = 'today', y = ?",
      values: [2],
    });
  });
});
