/** An application with every kind of endpoint that an OpenAPI document must distinguish. */
import {
  Body,
  ConflictException,
  Controller,
  Get,
  HttpCode,
  Module,
  Param,
  Post,
  Put,
  StandardSchemaValidationPipe,
} from '@nestjs/common';
import {
  ApiBearerAuth,
  ApiConflictResponse,
  ApiCreatedResponse,
  ApiOkResponse,
  ApiProperty,
} from '@nestjs/swagger';
import {
  AllowUntrusted,
  CoreApi,
  MicroclusterModule,
  ProxyTarget,
  RawResponse,
  ServeUnix,
  Server,
} from '@microcluster/nest';
import { z } from 'zod';

class Note {
  @ApiProperty()
  declare id: number;

  @ApiProperty({ maxLength: 100 })
  declare text: string;
}

const newNote = z.strictObject({ text: z.string().max(100) });

@CoreApi()
@ServeUnix()
@Controller('1.0/notes')
class NotesController {
  private readonly notes: Note[] = [];

  @Get() @ApiOkResponse({ type: [Note] }) list(): Note[] {
    return this.notes;
  }

  @Post() @ApiOkResponse({ type: Note }) @ApiConflictResponse() add(
    @Body({ schema: newNote, pipes: [new StandardSchemaValidationPipe()] })
    { text }: z.infer<typeof newNote>,
  ): Note {
    if (this.notes.some((note) => note.text === text)) {
      throw new ConflictException({ message: `"${text}" is there`, errorCode: 'NOTE_EXISTS' });
    }
    const note = { id: this.notes.length + 1, text };
    this.notes.push(note);
    return note;
  }

  @Put(':id') @ProxyTarget() @HttpCode(204) replace(@Param('id') _id: string): void {}

  @Get('health') @AllowUntrusted() health(): string {
    return 'fine';
  }

  @Get('plain') @RawResponse() plain(): object {
    return { plain: true };
  }
}

/** Uses the same path as the Core API controller, with a different response. */
@Server('reports')
@Controller('1.0/notes')
class ReportsController {
  @Get() @ApiOkResponse({ type: Number }) count(): number {
    return 0;
  }
}

/** Has no listener, so the public server serves it. */
@Controller('pages')
class PagesController {
  @Post() @ApiBearerAuth() @ApiCreatedResponse({ type: Number }) add(): number {
    return 1;
  }
}

@Server('web')
@Controller('drafts')
class DraftsController {
  @Post() @ApiCreatedResponse({ type: Number }) add(): number {
    return 1;
  }
}

@Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      servers: {
        reports: { serverConfig: { address: '192.0.2.1:9000' } },
        web: { public: true, serverConfig: { address: '192.0.2.1:443' } },
      },
    }),
  ],
  controllers: [NotesController, ReportsController, PagesController, DraftsController],
})
export class NotesModule {}
