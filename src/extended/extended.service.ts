/** Has all other members answer this one: how an application talks to the whole cluster. */
import { Injectable } from '@nestjs/common';
import { ClusterState } from '@microcluster/nest';
import { z } from 'zod';

/** Where controller and gateway are. */
export const EXTENDED_PATH = '1.0/extended';

const MESSAGE = 'Testing 1 2 3...';

const responseSchema = z.string();

@Injectable()
export class ExtendedService {
  constructor(private readonly cluster: ClusterState) {}

  /**
   * Sends a message to all others at once.
   *
   * @param onResponse is told of each answer as soon as it comes
   * @returns all answers
   * @throws what went wrong with the first member that did not answer
   */
  async broadcast(onResponse: (response: string) => void = () => undefined): Promise<string[]> {
    const body = { sender: this.cluster.address, message: MESSAGE };
    const replies = await this.cluster.askOthers(async (client) => {
      // As a notification, or each of them would ask all others in turn.
      const options = { body, notification: true };
      const response = responseSchema.parse(
        await client.request('POST', `/${EXTENDED_PATH}`, options),
      );
      onResponse(response);
      return response;
    });
    return replies.map((reply) => {
      if ('error' in reply) throw reply.error;
      return reply.answer;
    });
  }
}
