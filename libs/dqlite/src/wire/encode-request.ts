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
    case 'prepare': {
      const frame = allocate('prepare', WORD + textSize(request.sql));
      frame.write(request.sql, HEADER_BYTES + WORD, 'utf8');
      return frame;
    }
    case 'finalize': {
      const frame = allocate('finalize', WORD);
      frame.writeUInt32LE(request.statement, HEADER_BYTES + 4);
      return frame;
    }
    case 'open': {
      const nameSize = textSize(request.name);
      // Flags and the name of the VFS follow.
      const frame = allocate('open', nameSize + WORD + WORD);
      frame.write(request.name, HEADER_BYTES, 'utf8');
      if (request.isLocal === true) frame.write(LOCAL_MARKER, HEADER_BYTES + nameSize);
      return frame;
    }
    case 'dump': {
      const frame = allocate('dump', textSize(request.name));
      frame.write(request.name, HEADER_BYTES, 'utf8');
      return frame;
    }
    case 'add': {
      const frame = words('add', request.id, textSize(request.address));
      frame.write(request.address, HEADER_BYTES + WORD, 'utf8');
      return frame;
    }
    case 'assign': {
      const frame = words('assign', request.id, WORD);
      frame.writeUInt32LE(ROLES.indexOf(request.role), HEADER_BYTES + WORD);
      return frame;
    }
    case 'client':
    case 'remove':
    case 'transfer':
      return words(request.type, request.id);
    case 'weight':
      return words('weight', request.weight);
    case 'cluster':
      return words('cluster', 1n); // Format 1: with roles.
    case 'leader':
      return allocate('leader', WORD);
    case 'describe': {
      if (request.withReplication !== true) return allocate('describe', WORD);
      const frame = allocate('describe', 2 * WORD);
      frame.write(LOCAL_MARKER, HEADER_BYTES + WORD);
      return frame;
    }
  }
}

/**
 * A `leader` request that makes the pinned engine report its position from now on. Other builds ignore the addition.
 *
 * @param committed a position that some node has reported. This node applies its log up to there, if it can.
 */
export function encodePositionRequest(committed?: Position): Buffer {
  const frame = allocate('leader', 5 * WORD);
  frame.write(LOCAL_MARKER, HEADER_BYTES + WORD);
  frame.writeBigUInt64LE(BigInt(committed?.index ?? 0), HEADER_BYTES + 2 * WORD);
  frame.writeBigUInt64LE(BigInt(committed?.entryTerm ?? 0), HEADER_BYTES + 3 * WORD);
  // Ask for the node's identity too.
  frame[HEADER_BYTES + 4 * WORD] = 1;
  return frame;
}

/** A frame whose body is `word` and room for `more` bytes. */
function words(type: Request['type'], word: bigint, more = 0): Buffer {
  const frame = allocate(type, WORD + more);
  frame.writeBigUInt64LE(word, HEADER_BYTES);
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
