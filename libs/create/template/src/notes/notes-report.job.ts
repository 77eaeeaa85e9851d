import { OncePerCluster } from '@microcluster/services/schedule';
import { Injectable, Logger } from '@nestjs/common';
import { Cron, CronExpression } from '@nestjs/schedule';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { Note } from './note.entity.js';

@Injectable()
export class NotesReportJob {
  private readonly logger = new Logger(NotesReportJob.name);

  constructor(@InjectRepository(Note) private readonly notes: Repository<Note>) {}

  // Runs on one member of the cluster each time.
  @Cron(CronExpression.EVERY_HOUR, { name: 'notes-report' })
  @OncePerCluster()
  async report(): Promise<void> {
    this.logger.log(`Stored notes: ${await this.notes.count()}`);
  }
}
