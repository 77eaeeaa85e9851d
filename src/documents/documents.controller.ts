/** Uploads, serves and lists documents, over the control socket and the Core API's TLS listener. */
import {
  Body,
  Controller,
  Get,
  Param,
  Put,
  Query,
  Res,
  Sse,
  SseSignal,
  StandardSchemaValidationPipe,
  UsePipes,
  type MessageEvent,
} from '@nestjs/common';
import { CoreApi, ServeUnix } from '@microcluster/nest';
import { FileStore, serveFile } from '@microcluster/services/files';
import type { FastifyReply } from 'fastify';
import { map, type Observable } from 'rxjs';
import { z } from 'zod';
import { DocumentList } from './document-list.js';
import type { Document } from './document.entity.js';
import { Summaries } from './summaries.js';
import type { Summary } from './summary.entity.js';
import { Uploads } from './uploads.js';

const nameSchema = z
  .string()
  .regex(/^\w[\w.-]{0,99}$/, 'The name must be 1 to 100 letters, digits, dots or hyphens');
/** Fastify's parser replaces bytes that are not UTF-8 with U+FFFD, which would store a damaged document. */
const contentSchema = z
  .string('Send the document with Content-Type: text/plain')
  .refine((text) => !text.includes('\uFFFD'), 'Send the document as uncompressed UTF-8');
const uploadQuery = z.strictObject({
  stallMs: z.coerce.number().int().min(0).max(600_000).default(0),
});
type UploadQuery = z.infer<typeof uploadQuery>;

@CoreApi()
@ServeUnix()
@UsePipes(new StandardSchemaValidationPipe())
@Controller('1.0/documents')
export class DocumentsController {
  constructor(
    private readonly uploads: Uploads,
    private readonly files: FileStore,
    private readonly list: DocumentList,
    private readonly summaries: Summaries,
  ) {}

  @Get()
  readList(): Promise<Document[]> {
    return this.list.read();
  }

  /** Sends the whole list as a server-sent event, now and after each change. */
  @Sse('live')
  watchList(@SseSignal() signal: AbortSignal): Observable<MessageEvent> {
    return this.list.watch(signal).pipe(map((documents) => ({ data: documents })));
  }

  @Get('summaries')
  readSummaries(): Promise<Summary[]> {
    return this.summaries.read();
  }

  /** Fastify limits the body to 1 MiB. */
  @Put('files/:name')
  async upload(
    @Param('name', { schema: nameSchema }) name: string,
    @Body({ schema: contentSchema }) content: string,
    @Query({ schema: uploadQuery }) { stallMs }: UploadQuery,
  ): Promise<{ jobId: string }> {
    return { jobId: await this.uploads.store(name, content, stallMs) };
  }

  @Get('files/:name')
  download(
    @Param('name', { schema: nameSchema }) name: string,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    return serveFile(this.files, name, reply);
  }
}
