import { Body, Controller, Get, Post } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { z } from 'zod';
import { Note } from './note.entity.js';

const newNoteSchema = z.strictObject({ text: z.string().min(1).max(1_000) });
type NewNote = z.infer<typeof newNoteSchema>;

@Controller('notes')
export class NotesController {
  constructor(@InjectRepository(Note) private readonly notes: Repository<Note>) {}

  @Get()
  findAll(): Promise<Note[]> {
    return this.notes.find({ order: { id: 'ASC' } });
  }

  @Post()
  create(@Body({ schema: newNoteSchema }) note: NewNote): Promise<Note> {
    return this.notes.save(this.notes.create(note));
  }
}
