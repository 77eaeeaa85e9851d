/** Shows how an application sends a request to all other members. */
import { Injectable } from '@nestjs/common';
import { ClusterState } from '@microcluster/nest';
import { z } from 'zod';

/** The path of the controller and the gateway. */
export const EXTENDED_PATH = '1.0/extended';

const MESSAGE = 'Testing 1 2 3...';

const responseSchema = z.string();

@Injectable()
export class ExtendedService {
  constructor(private readonly cluster: ClusterState) {}

  /**
   * Sends a message to all other members concurrently.
   *
   * @param onResponse called with each response as soon as it arrives
   * @returns all responses
   * @throws the error of the first member that failed
   */
  async broadcast(onResponse: (response: string) => void = () => undefined): Promise<string[]> {
    const body = { sender: this.cluster.address, message: MESSAGE };
    const replies = await this.cluster.askOthers(async (client) => {
      // Sent as a notification, because each member would otherwise broadcast it again.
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
