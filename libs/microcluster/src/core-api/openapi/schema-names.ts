/** Names the Core API's objects in a document after their Zod schemas. */
import type { z } from 'zod';
import { capitalize } from '../../errors/hints.js';
import { memberReportSchema } from '../../operations/doctor/report.js';
import * as schemas from '../../protocol/schemas.js';
import type { JsonSchema, SchemaNames, WireDirection } from './wire-schema.js';

const NAMES: ReadonlyMap<unknown, string> = new Map([
  ...Object.entries(schemas).map(([name, schema]): [unknown, string] => [schema, objectName(name)]),
  [memberReportSchema, objectName('memberReportSchema')],
]);

/**
 * Creates the names for one document. A schema that is used in both directions gets two names, because a field that a
 * request may omit is always present in a response.
 */
export function schemaNames(): SchemaNames & { readonly components: Map<string, JsonSchema> } {
  const nameOf = (schema: z.core.$ZodType, direction: WireDirection): string | undefined => {
    const name = NAMES.get(schema);
    if (name === undefined) return undefined;
    return direction === 'request' ? `${name}Request` : name;
  };
  return { nameOf, components: new Map() };
}

/** Turns `clusterMemberSchema` into `ClusterMember`. */
function objectName(constant: string): string {
  return capitalize(constant.replace(/Schema$/, ''));
}
