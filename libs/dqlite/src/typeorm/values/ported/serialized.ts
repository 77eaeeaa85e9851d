/** The types that TypeORM or a transformer serializes. Only the values that SQL assigns to them need a conversion. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { parseJson } from './json.js';
import { rulesOf } from '../value-rules.js';
import { checked, needs, parameterText, type ValueType, valueType } from '../value-type.js';

/** @returns undefined for one of SQLite's own types */
export function serializedType(column: ColumnMetadata): ValueType | undefined {
  const { entityMetadata: entity, isArray } = column;
  const type = String(column.type);
  const database = rulesOf(entity.dataSource).dialect;
  if (!isArray && !type.startsWith('simple-')) return undefined;
  const declaration = {
    database,
    name: `${entity.name}.${column.propertyPath}`,
    type: `serialized ${type}${isArray ? '[]' : ''}`,
  };
  if (!type.includes('json')) {
    // The original database parses the text of an array.
    const isText = type === 'simple-array' && !isArray;
    return valueType(declaration, {
      encode: (value) => value,
      ...(isText && { encodeSql: ({ value }) => value }),
    });
  }
  // Reject invalid JSON, or TypeORM could not read the table.
  const invalid = needs(declaration, isArray ? 'the text of a JSON array' : 'valid JSON text');
  return valueType(declaration, {
    encode(value) {
      const text = parameterText(value, declaration);
      const parsed = parseJson(text);
      return (isArray ? Array.isArray(parsed) : parsed !== undefined) ? text : invalid;
    },
    encodeSql({ value }) {
      const isValid = `json_valid(${value})${isArray ? ` AND json_type(${value}) = 'array'` : ''}`;
      return checked(isValid, value, invalid);
    },
  });
}
