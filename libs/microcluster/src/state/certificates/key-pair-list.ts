/** A state file that holds several key pairs. */
import { z } from 'zod';
import type { StateEntry } from '../layout.js';
import { jsonFormat, StateFile } from '../state-file.js';
import { keyPairProblem } from './inspect.js';

export const storedKeyPairSchema = z
  .object({ certificate: z.string(), privateKey: z.string() })
  .refine((pair) => keyPairProblem(pair) === undefined);

/** An unreadable file counts as missing. */
export function keyPairListFile(
  entry: StateEntry & { readonly mode: number },
): StateFile<z.output<typeof storedKeyPairSchema>[]> {
  return new StateFile({
    entry,
    format: jsonFormat(z.array(storedKeyPairSchema)),
    onCorrupt: { action: 'ignore', includeReadErrors: true },
  });
}
