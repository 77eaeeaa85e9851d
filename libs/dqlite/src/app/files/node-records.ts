/** Formats and parses `info.yaml` and `cluster.yaml`, with ids as `bigint` (dqlite-protocol.md, "Files of a node"). */
import { stringify } from 'yaml';
import { DqliteError } from '../../errors/index.js';
import { parseYaml } from '../../parse-yaml.js';
import type { NodeInfo } from '../../values.js';
import { ROLES } from '../../wire/constants.js';

const MAX_ID = 2n ** 64n - 1n;
/** A loose check for any kind of address. It limits the length and the characters, because errors quote the address. */
const ADDRESS = /^[^\s\p{C}]{1,300}$/u;

/** Formats `info.yaml`. Its role is always 0 and has no meaning. */
export function formatNode(node: Pick<NodeInfo, 'id' | 'address'>): string {
  return stringify({ ID: node.id, Address: node.address, Role: 0 });
}

/** Formats `cluster.yaml`. */
export function formatNodes(nodes: readonly NodeInfo[]): string {
  return stringify(
    nodes.map(({ id, address, role }) => ({ ID: id, Address: address, Role: ROLES.indexOf(role) })),
  );
}

/**
 * Parses `info.yaml`.
 *
 * @throws DqliteError `STATE_FILES` naming `file`
 */
export function parseNode(text: string, file: string): NodeInfo {
  return toNode(parseFile(text, file), file);
}

/**
 * Parses `cluster.yaml`.
 *
 * @throws DqliteError `STATE_FILES` naming `file`
 */
export function parseNodes(text: string, file: string): NodeInfo[] {
  const value = parseFile(text, file);
  if (value === null) return [];
  if (!Array.isArray(value)) throw malformed(file, 'is not a list of nodes');
  return value.map((item: unknown) => toNode(item, file));
}

function parseFile(text: string, file: string): unknown {
  try {
    return parseYaml(text, { intAsBigInt: true });
  } catch (cause) {
    throw malformed(file, 'is not YAML', cause);
  }
}

function toNode(value: unknown, file: string): NodeInfo {
  if (typeof value !== 'object' || value === null)
    throw malformed(file, 'has a node that is not a map');
  const { ID: id, Address: address, Role: number }: Record<string, unknown> = { ...value };
  if (typeof id !== 'bigint' || id < 0n || id > MAX_ID) {
    throw malformed(file, 'has a node whose ID is not an unsigned 64-bit integer');
  }
  if (typeof address !== 'string' || !ADDRESS.test(address)) {
    throw malformed(file, `has no address for node ${id}`);
  }
  const role = typeof number === 'bigint' ? ROLES[Number(number)] : undefined;
  if (role === undefined) throw malformed(file, `has an unknown role for node ${id}`);
  return { id, address, role };
}

function malformed(file: string, reason: string, cause?: unknown): DqliteError {
  return new DqliteError(
    'STATE_FILES',
    { file, reason: `it ${reason}; restore it from a backup` },
    { cause },
  );
}
