/** The error for bytes that violate the protocol. The connection converts it to `PROTOCOL` and closes. */

/** Thrown by the decoder. The message describes the problem and never includes the data. */
export class MalformedMessage extends Error {
  override name = 'MalformedMessage';
}
