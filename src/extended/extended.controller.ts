/** Asks all other members by one request, which is answered when all of them have. */
import type { IncomingMessage } from 'node:http';
import { BadRequestException, Body, Controller, Post, Req } from '@nestjs/common';
import {
  AllowUntrusted,
  ClusterState,
  CoreApi,
  ProxyTarget,
  requestContext,
  ServeUnix,
} from '@microcluster/nest';
import { z } from 'zod';
import { EXTENDED_PATH, ExtendedService } from './extended.service.js';

const messageSchema = z.object({ sender: z.string(), message: z.string() });

@CoreApi()
@ServeUnix()
@Controller(EXTENDED_PATH)
export class ExtendedController {
  constructor(
    private readonly cluster: ClusterState,
    private readonly extended: ExtendedService,
  ) {}

  /**
   * A client's request is passed on to all other members; one that a member has passed on is answered.
   *
   * @returns the answers of the others, a line each; or this member's own
   */
  @Post()
  @AllowUntrusted()
  @ProxyTarget()
  async exchange(
    @Body() body: unknown,
    @Req() request: { readonly raw: IncomingMessage },
  ): Promise<string> {
    if (requestContext(request).isNotification) return this.respond(body);
    return (await this.extended.broadcast()).join('\n');
  }

  private respond(body: unknown): string {
    const received = messageSchema.safeParse(body);
    if (!received.success) throw new BadRequestException('Send a sender and a message');
    const { sender, message } = received.data;
    return `cluster member at address "${this.cluster.address}" received message "${message}" from cluster member at address "${sender}"`;
  }
}
