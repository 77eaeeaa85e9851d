/** Lists the documents, and keeps that list current for the clients of every member. */
import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { ChangeFeed } from '@microcluster/services/changes';
import { defer, retry, switchMap, type Observable } from 'rxjs';
import { Repository } from 'typeorm';
import { Document } from './document.entity.js';

const RETRY_MS = 1_000;

@Injectable()
export class DocumentList {
  constructor(
    @InjectRepository(Document) private readonly documents: Repository<Document>,
    private readonly changes: ChangeFeed,
  ) {}

  read(): Promise<Document[]> {
    return this.documents.find({ order: { name: 'ASC' } });
  }

  /**
   * Emits the list now, and after each change, whichever member or command has made it. A watch fails without a quorum,
   * and a new one begins with a reset.
   */
  watch(signal: AbortSignal): Observable<Document[]> {
    return defer(() => this.changes.watch(Document, { signal })).pipe(
      switchMap(() => this.read()),
      retry({ delay: RETRY_MS }),
    );
  }
}
