#!/usr/bin/env node
/** An application whose restores keep their transaction open until it fails. It serves the console at `CONSOLE_ADDRESS`. */
import { setTimeout } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { ConsoleModule } from '@microcluster/console';
import { MicroclusterModule, runDaemon } from '@microcluster/nest';

async function beforeRestore(sql) {
  console.error('The restore has begun');
  for (;;) {
    await sql.execute('DELETE FROM notes');
    await setTimeout(50);
  }
}

const address = process.env['CONSOLE_ADDRESS'];

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      migrations: [(sql) => sql.execute('CREATE TABLE notes (text)')],
    }),
    MicroclusterModule.forFeature({ name: 'endless', beforeRestore }),
    ConsoleModule.forRoot(address ? { address } : {}),
  ],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
