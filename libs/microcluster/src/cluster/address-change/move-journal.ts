/** `moving.json`, which records how far this member's move has come. */
import { z } from 'zod';
import { moveRequestSchema, nodeIdSchema, nodesSchema } from '../../protocol/member-move.js';
import { Journal } from '../../state/journal.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { storedCauseSchema } from '../../state/repair-cause.js';
import { jsonFormat } from '../../state/state-file.js';

const recordSchema = z.discriminatedUnion('phase', [
  /** A leader may have acted on the request. This member's other files are unchanged. */
  z.object({ phase: z.literal('requested'), request: moveRequestSchema }),
  /** This member's files are being changed. Its node must not start. */
  z.object({
    phase: z.literal('accepted'),
    /** This member rewrites its own configuration, or the leader has replaced its node. A `repair` also drops the log. */
    method: z.enum(['rewrite', 'replace', 'repair']),
    /** The cause of a repair. */
    ...storedCauseSchema.partial().shape,
    address: z.string(),
    node: nodeIdSchema,
    nodes: nodesSchema,
  }),
  /** Some members may not know the new address yet. */
  z.object({ phase: z.literal('switched') }),
]);

export type MoveRecord = z.output<typeof recordSchema>;
export type AcceptedMove = Extract<MoveRecord, { phase: 'accepted' }>;

export const moveJournal = new Journal<MoveRecord>({
  entry: STATE_LAYOUT.moveJournal,
  format: jsonFormat(recordSchema, (record) => `${JSON.stringify(recordSchema.encode(record))}\n`),
  onCorrupt: {
    action: 'fail',
    reason:
      'it records a change of address, but is corrupt; delete it, and start the member with the address that ' +
      '"microctl cluster list" shows on another member',
  },
});
