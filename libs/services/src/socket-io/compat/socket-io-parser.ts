/** The parser of a Socket.IO server, which the application can replace. The server has no public getter for it. */
import type { Server } from 'socket.io';
import { ServiceError } from '../../common/service-error.js';

export type Packet = Parameters<Server['encoder']['encode']>[0];

export interface PacketParser {
  /** @returns the frames that a client would receive */
  encode(packet: Packet): unknown[];
  decode(frames: readonly unknown[]): Packet;
}

/** The decoder's limits protect a server from its clients. They do not apply to what a server sends. */
const NO_LIMITS = {
  maxAttachments: Infinity,
  maxPayloadElements: Infinity,
  maxBinaryDepth: Infinity,
};

/** @throws ServiceError `MISUSE` if Socket.IO's private API has changed */
export function parserOf(server: Server): PacketParser {
  const { _parser: parser } = server as Partial<Server>;
  if (typeof parser?.Encoder !== 'function' || typeof parser.Decoder !== 'function') {
    throw new ServiceError(
      'MISUSE',
      'Cannot find the parser of the Socket.IO server. Pass a Server of socket.io 4.8 to attach()',
    );
  }
  const encoder = new parser.Encoder();
  return {
    encode: (packet) => encoder.encode(packet),
    decode(frames) {
      const decoder = new parser.Decoder(NO_LIMITS);
      let packet: Packet | undefined;
      decoder.on('decoded', (decoded) => void (packet = decoded));
      try {
        for (const frame of frames) decoder.add(frame);
      } finally {
        decoder.destroy();
      }
      if (packet !== undefined) return packet;
      throw new Error('The Socket.IO parser must synchronously decode what it encodes');
    },
  };
}
