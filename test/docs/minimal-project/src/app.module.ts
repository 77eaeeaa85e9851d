import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { MicroclusterModule } from '@microcluster/nest';
import { migrations } from './migrations.js';
import { Note } from './note.entity.js';
import { NotesController } from './notes.controller.js';

@Module({
  imports: [
    MicroclusterModule.forRoot({ version: '1.0.0', entities: [Note], migrations }),
    TypeOrmModule.forFeature([Note]), // ordinary repositories, replicated with Raft
  ],
  controllers: [NotesController],
})
export class AppModule {}
