/** Broadcasts a message to all other members, and responds once all of them have responded. */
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
   * Broadcasts a client's request to all other members, or responds to another member's broadcast.
   *
   * @returns one line for each other member's response, or this member's own response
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
