/** Encodes the messages of Socket.IO's cluster protocol. A packet for clients goes through the server's own parser. */
import type { LoggerService } from '@nestjs/common';
import { MessageType, type ClusterMessage, type ClusterResponse } from 'socket.io-adapter';
import { describeFailure } from '../common/service-error.js';
import type { Packet, PacketParser } from './compat/socket-io-parser.js';
import { decodeValue, encodeValue } from './value-codec.js';

export interface Envelope {
  readonly message: ClusterMessage | ClusterResponse;
  /** Set on a response: the adapter that has asked. */
  readonly requester?: string;
}

interface SocketDetails {
  readonly id: string;
  readonly handshake: unknown;
  readonly rooms: unknown;
  readonly data: unknown;
}

export class MessageCodec {
  constructor(
    private readonly parser: PacketParser,
    private readonly logger: Pick<LoggerService, 'warn'>,
  ) {}

  /** @throws if the message contains a value that cannot be encoded */
  encode(envelope: Envelope): Buffer {
    const { message } = envelope;
    const encodeWith = (data: object): Buffer =>
      encodeValue({ ...envelope, message: { ...message, data } });
    if (message.type === MessageType.BROADCAST) {
      const packet = this.parser.encode({ ...(message.data.packet as Packet), nsp: message.nsp });
      return encodeWith({ ...message.data, packet });
    }
    try {
      return encodeValue(envelope);
    } catch (error) {
      if (message.type !== MessageType.FETCH_SOCKETS_RESPONSE) throw error;
      return encodeWith({
        ...message.data,
        sockets: this.withoutInvalidValues(message.data.sockets as SocketDetails[]),
      });
    }
  }

  decode(bytes: Buffer): Envelope {
    const envelope = decodeValue(bytes) as Envelope;
    const { message } = envelope;
    if (message.type === MessageType.BROADCAST) {
      message.data.packet = this.parser.decode(message.data.packet as unknown[]);
    }
    return envelope;
  }

  /** Omits the properties that cannot be encoded, so that one socket does not fail the whole request. */
  private withoutInvalidValues(sockets: readonly SocketDetails[]): SocketDetails[] {
    const omissions: string[] = [];
    const copy = (socket: SocketDetails, field: Exclude<keyof SocketDetails, 'id'>): unknown => {
      const value = socket[field] as Record<string, unknown>;
      if (failureOf(() => value) === undefined) return value;
      // Do not copy the properties, which may include secrets that `toJSON()` hides.
      if (typeof value['toJSON'] === 'function' || Symbol.iterator in value) {
        omissions.push(`${field} of socket ${socket.id}: ${failureOf(() => value)}`);
        return Array.isArray(value) ? [] : {};
      }
      const keys = Object.keys(value).filter((key) => {
        const failure = failureOf(() => ({ [key]: value[key] }));
        if (failure !== undefined)
          omissions.push(`${field}.${key} of socket ${socket.id}: ${failure}`);
        return failure === undefined;
      });
      return Object.fromEntries(keys.map((key) => [key, value[key]]));
    };
    const copies = sockets.map((socket) => ({
      id: socket.id,
      handshake: copy(socket, 'handshake'),
      rooms: copy(socket, 'rooms'),
      data: copy(socket, 'data'),
    }));
    this.logger.warn(
      `A response to fetchSockets() omits values that cannot be copied (${omissions.length} in total), such as ${omissions[0]}`,
    );
    return copies;
  }
}

/** Why a field of a socket cannot be encoded at its depth in a response, or `undefined` if it can. */
function failureOf(read: () => unknown): string | undefined {
  try {
    encodeValue({ message: { data: { sockets: [{ field: read() }] } } });
    return undefined;
  } catch (error) {
    return describeFailure(error);
  }
}
