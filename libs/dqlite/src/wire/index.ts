/** The dqlite wire protocol as a pure codec: no sockets, no clocks. */
export { BEGIN_FLAG, PRIORITY_BIT } from './constants.js';
export { encodeHandshake, encodePositionRequest, encodeRequest } from './encode-request.js';
export { parseFailure } from './failure.js';
export { FrameDecoder } from './frame-decoder.js';
export { MalformedMessage } from './malformed.js';
export { canCompare, type ChainLink, encodeLink, SKIPPED } from './request-chains.js';
export { isStopNotice } from './stop-notice.js';
export type * from './messages.js';
