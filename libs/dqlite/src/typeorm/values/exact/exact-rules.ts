/** The rules of a data source without `portedFrom`: the results of SQLite, with checks of numbers and dates. */
import { computedValueError, raisedInvalid } from '../value-errors.js';
import type { ValueRules } from '../value-rules.js';
import { createExactType } from './column-checks.js';
import { ExactWalker } from './exact-walker.js';
import { convertOperator } from './operators.js';
import { bindIncrement } from './increments.js';
import { shapeOf } from './statement-shape.js';

export const EXACT_RULES: ValueRules = {
  dialect: 'sqlite',
  isPorted: false,
  isolationLevels: [],
  arrayElementSql: '"each"."atom"',
  createColumnType: createExactType,
  convertOperator,
  bindIncrement,
  shapeOf,
  createWalker: (editor) => new ExactWalker(editor),
  toDriverError(error) {
    const raised = raisedInvalid(error);
    return raised ? computedValueError(error, raised) : error;
  },
};
