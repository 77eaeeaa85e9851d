/** The member list of a recovery, and the YAML format that the operator edits and `recovery.yaml` uses. */
import type { NodeInfo } from '@microcluster/dqlite';
import { parseYaml } from '@microcluster/dqlite/internal/parse-yaml';
import { stringify } from 'yaml';
import { z } from 'zod';
import { badRequest } from '../../errors/microcluster-error.js';
import { yamlFault } from '../../protocol/operator-input/yaml-fault.js';

/** A member of the Raft configuration, with its name from the trust store. */
export interface DqliteMember {
  /** The ID of the member's database node. It can exceed 2^53. */
  readonly id: bigint;
  /** `ip:port`. */
  readonly address: string;
  /** `voter`, `stand-by` or `spare`. In an edited list it can be any string until the list is validated. */
  readonly role: string;
  readonly name: string;
}

/** A member whose role has been validated. */
export interface RecoveredMember extends DqliteMember {
  readonly role: NodeInfo['role'];
}

/** Error details are truncated, because they can quote a YAML key or a line of any length. */
const MAX_DETAIL_LENGTH = 200;

/** Also accepts a string, because some tools can preserve a 64-bit ID only in that form. */
const identifier = z.union(
  [
    z.bigint(),
    z
      .string()
      .regex(/^\d{1,20}$/)
      .transform(BigInt),
  ],
  {
    error: ({ input }) =>
      typeof input === 'number'
        ? 'id has lost digits, probably because a tool rounded it; edit the list as plain text'
        : 'id must be a number',
  },
);

const memberList = z.array(
  z.strictObject({
    id: identifier,
    address: z.string({ error: 'address must be a string' }),
    role: z.string({ error: 'role must be a string' }),
    // Accept other scalars, because YAML parses a name such as 12 as a number.
    name: z
      .union([z.string(), z.bigint(), z.number(), z.boolean()], { error: 'name must be a string' })
      .transform(String),
    // Accept these two fields, because the output of `cluster list --local` is valid input.
    log_term: z.unknown().optional(),
    log_index: z.unknown().optional(),
  }),
  { error: 'it must be a list of members' },
);

/**
 * Parses a member list (protocol.md, "Recovery").
 *
 * @param source how error messages refer to the text
 * @throws MicroclusterError `BAD_REQUEST` with the problem and its location
 */
export function parseMembers(text: string, source: string): DqliteMember[] {
  let content: unknown;
  try {
    content = parseYaml(text, { intAsBigInt: true });
  } catch (cause) {
    throw badRequest(`${source} is not YAML: ${shortened(yamlFault(cause, text))}`, { cause });
  }
  const result = memberList.safeParse(content);
  if (result.success) {
    return result.data.map(({ id, address, role, name }) => ({ id, address, role, name }));
  }
  const [issue] = result.error.issues;
  const where =
    issue === undefined || issue.path.length === 0 ? '' : ` (member ${issuePath(issue)})`;
  throw badRequest(
    `${source} is not a valid member list: ${shortened(issue?.message ?? '')}${where}`,
    { cause: result.error },
  );
}

/** Formats a member list as YAML, with the keys in the protocol's order. */
export function formatMembers(members: readonly DqliteMember[]): string {
  return stringify(
    members.map(({ id, address, role, name }) => ({ id, address, role, name })),
    { lineWidth: 0 },
  );
}

/** The record of a member in the Raft configuration. */
export function nodeOf({ id, address, role }: RecoveredMember): NodeInfo {
  return { id, address, role };
}

function issuePath({ path }: { readonly path: readonly PropertyKey[] }): string {
  return path.map((part) => (typeof part === 'number' ? part + 1 : String(part))).join(', ');
}

function shortened(detail: string): string {
  return detail.length <= MAX_DETAIL_LENGTH ? detail : `${detail.slice(0, MAX_DETAIL_LENGTH)}...`;
}
