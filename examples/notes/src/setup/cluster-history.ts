/** Records the cluster events that this member sees. Hooks are methods of ordinary providers. */
import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import {
  OnNewMember,
  OnPostBootstrap,
  type HookContext,
  type InitConfig,
} from '@microcluster/nest';
import { Repository } from 'typeorm';
import { Note } from '../notes/note.entity.js';

@Injectable()
export class ClusterHistory {
  readonly entries: string[] = [];

  constructor(@InjectRepository(Note) private readonly notes: Repository<Note>) {}

  /** Runs once, when the cluster is bootstrapped and the database is open. */
  @OnPostBootstrap()
  async welcome(_context: HookContext, config: InitConfig): Promise<void> {
    await this.notes.save({ text: config['welcome'] ?? 'Welcome' });
  }

  @OnNewMember()
  joined(_context: HookContext, member: { readonly name: string }): void {
    this.entries.push(`${member.name} joined`);
  }
}
