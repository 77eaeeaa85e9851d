import { join } from 'node:path';
import { Controller, Get, Inject, Param } from '@nestjs/common';
import { GrpcMethod, Transport, type ClientGrpc, type GrpcOptions } from '@nestjs/microservices';
import type { Observable } from 'rxjs';

export const GRPC = {
  transport: Transport.GRPC,
  options: {
    url: process.env['GRPC_ADDRESS'],
    package: 'greeter',
    protoPath: join(import.meta.dirname, '../proto/greeter.proto'),
  },
} satisfies GrpcOptions;

interface Name {
  text: string;
}

@Controller('greetings')
export class GreeterController {
  constructor(@Inject('greeter') private readonly client: ClientGrpc) {}

  @Get(':text')
  call(@Param('text') text: string) {
    return this.client
      .getService<{ greet(name: Name): Observable<Name> }>('Greeter')
      .greet({ text });
  }

  @GrpcMethod('Greeter')
  greet({ text }: Name): Name {
    return { text: `Hello, ${text}` };
  }
}
