import { Body, Controller, Get, Post } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { CoreApi, ServeUnix } from '@microcluster/nest';
import { Repository } from 'typeorm';
import { Note } from './note.entity.js';

@CoreApi() // for other members, over mutual TLS
@ServeUnix() // for local programs, over the control socket
@Controller('1.0/notes')
export class NotesController {
  constructor(@InjectRepository(Note) private readonly notes: Repository<Note>) {}

  @Get()
  list(): Promise<Note[]> {
    return this.notes.find();
  }

  @Post()
  add(@Body() note: { text: string }): Promise<Note> {
    return this.notes.save({ text: String(note.text) });
  }
}
