/** Encodes every request that a client sends into one buffer (dqlite-protocol.md, "Requests"). */
import { padded } from './body-reader.js';
import {
  HEADER_BYTES,
  LOCAL_MARKER,
  PROTOCOL_VERSION,
  REQUEST_TYPE,
  ROLES,
  WORD,
} from './constants.js';
import {
  parametersSize,
  schemaFor,
  type TupleSchema,
  writeParameters,
} from './encode-parameters.js';
import type { Position, Request } from './messages.js';

const LOCAL_WORD = Buffer.from(LOCAL_MARKER).readBigUInt64LE();

/** The first word of a connection. */
export function encodeHandshake(): Buffer {
  const handshake = Buffer.alloc(WORD);
  handshake.writeBigUInt64LE(PROTOCOL_VERSION);
  return handshake;
}

/**
 * Encodes the header and body of `request`.
 *
 * @throws DqliteError INVALID_PARAMETER if a parameter cannot be sent unchanged
 */
export function encodeRequest(request: Request): Buffer {
  switch (request.type) {
    case 'exec':
    case 'query': {
      const { parameters } = request;
      const schema = schemaFor(parameters);
      const frame = allocate(request.type, WORD + parametersSize(parameters, schema), schema);
      frame.writeUInt32LE(request.statement, HEADER_BYTES + 4);
      writeParameters(frame, HEADER_BYTES + WORD, parameters, schema);
      return frame;
    }
    case 'exec-sql':
    case 'query-sql': {
      const { sql, parameters } = request;
      const schema = schemaFor(parameters);
      const sqlSize = textSize(sql);
      const size = WORD + sqlSize + parametersSize(parameters, schema);
      const frame = allocate(request.type, size, schema);
      frame.write(sql, HEADER_BYTES + WORD, 'utf8');
      writeParameters(frame, HEADER_BYTES + WORD + sqlSize, parameters, schema);
      return frame;
    }
    case 'prepare':
      return frameOf('prepare', 0n, request.sql);
    case 'finalize':
      // The lower half is the database, which is always 0.
      return frameOf('finalize', BigInt(request.statement) << 32n);
    case 'open':
      // Flags and the name of the VFS follow the name.
      return frameOf('open', request.name, request.isLocal === true ? LOCAL_WORD : 0n, '');
    case 'dump':
      return frameOf('dump', request.name);
    case 'add':
      return frameOf('add', request.id, request.address);
    case 'assign':
      return frameOf('assign', request.id, BigInt(ROLES.indexOf(request.role)));
    case 'client':
    case 'remove':
    case 'transfer':
      return frameOf(request.type, request.id);
    case 'weight':
      return frameOf('weight', request.weight);
    case 'cluster':
      return frameOf('cluster', 1n); // Format 1: with roles.
    case 'leader':
      return allocate('leader', WORD);
    case 'describe':
      return frameOf('describe', 0n, ...(request.withReplication === true ? [LOCAL_WORD] : []));
  }
}

/**
 * A `leader` request that makes the pinned engine report its position from now on. Other builds ignore the addition.
 *
 * @param committed a position that some node has reported. This node applies its log up to there, if it can.
 */
export function encodePositionRequest(committed?: Position): Buffer {
  const { index = 0, entryTerm = 0 } = committed ?? {};
  // The last word asks for the node's identity too.
  return frameOf('leader', 0n, LOCAL_WORD, BigInt(index), BigInt(entryTerm), 1n);
}

/** A frame whose body consists of words and texts. */
function frameOf(type: Request['type'], ...fields: readonly (bigint | string)[]): Buffer {
  const sizes = fields.map((field) => (typeof field === 'string' ? textSize(field) : WORD));
  const size = sizes.reduce((sum, bytes) => sum + bytes);
  const frame = allocate(type, size);
  let offset = HEADER_BYTES;
  for (const field of fields) {
    if (typeof field === 'string') offset += padded(frame.write(field, offset) + 1);
    else offset = frame.writeBigUInt64LE(field, offset);
  }
  return frame;
}

/** A zeroed frame with its header. */
function allocate(type: Request['type'], bodyBytes: number, schema: TupleSchema = 0): Buffer {
  const frame = Buffer.alloc(HEADER_BYTES + bodyBytes);
  frame.writeUInt32LE(bodyBytes / WORD, 0);
  frame[4] = REQUEST_TYPE[type];
  frame[5] = schema;
  return frame;
}

function textSize(text: string): number {
  return padded(Buffer.byteLength(text) + 1);
}
