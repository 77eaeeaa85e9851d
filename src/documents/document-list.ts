/** Lists the documents, and keeps that list current for the clients of every member. */
import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { ChangeFeed } from '@microcluster/services/changes';
import { Repository } from 'typeorm';
import { Document } from './document.entity.js';

@Injectable()
export class DocumentList {
  constructor(
    @InjectRepository(Document) private readonly documents: Repository<Document>,
    private readonly changes: ChangeFeed,
  ) {}

  read(): Promise<Document[]> {
    return this.documents.find({ order: { name: 'ASC' } });
  }

  /** Yields the list now, and after each change, whichever member or command has made it. */
  async *watch(signal: AbortSignal): AsyncGenerator<Document[]> {
    for await (const _batch of this.changes.watch(Document, { signal })) yield await this.read();
  }
}
