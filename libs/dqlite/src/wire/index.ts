/** The dqlite wire protocol as a pure codec: no sockets, no clocks. */
export {
  BEGIN_FLAG,
  HEADER_BYTES,
  MAX_NARROW_PARAMETERS,
  PRIORITY_BIT,
  PROTOCOL_VERSION,
  WORD,
} from './constants.js';
export { encodeHandshake, encodePositionRequest, encodeRequest } from './encode-request.js';
export { parseFailure } from './failure.js';
export { DEFAULT_MAX_BODY_BYTES, FrameDecoder } from './frame-decoder.js';
export { MalformedMessage } from './malformed.js';
export { isStopNotice } from './stop-notice.js';
export type {
  DumpedFile,
  Position,
  ReplicationEntry,
  Request,
  Response,
  RowsPart,
  ServerEntry,
  TupleSchema,
} from './messages.js';
