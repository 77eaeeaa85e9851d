/** Lists the documents, and keeps that list current for the clients of every member. */
import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { ClusterBus, OnClusterMessage } from '@microcluster/nest';
import { retry, startWith, Subject, switchMap, type Observable } from 'rxjs';
import { Repository } from 'typeorm';
import { Document } from './document.entity.js';

const CHANGED = 'documents.changed';
const RETRY_MS = 1_000;

@Injectable()
export class DocumentList {
  private readonly changes = new Subject<void>();

  constructor(
    @InjectRepository(Document) private readonly documents: Repository<Document>,
    private readonly bus: ClusterBus,
  ) {}

  read(): Promise<Document[]> {
    return this.documents.find({ order: { name: 'ASC' } });
  }

  /** Emits the list now, and after each change on any member. A read that fails during a failover is retried. */
  watch(): Observable<Document[]> {
    return this.changes.pipe(
      startWith(undefined),
      switchMap(() => this.read()),
      retry({ delay: RETRY_MS }),
    );
  }

  /** Call this after the commit, or a member may read the list before it has changed. */
  announceChange(): void {
    this.bus.emit(CHANGED);
  }

  /** The bus delivers a message at most once, so a `gap` may hide a change. */
  @OnClusterMessage(CHANGED)
  @OnClusterMessage('gap')
  refresh(): void {
    this.changes.next();
  }
}
