/** Tells every session whether the database is available, including a session that may not read the overview. */
import { Health, ManagementRoute } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import type { DatabaseState } from './data.types.js';

@Injectable()
export class DatabaseStateRoutes {
  constructor(private readonly health: Health) {}

  @ManagementRoute('GET', 'console/database', { scope: 'authenticated', needsDatabase: false })
  async state(): Promise<DatabaseState> {
    const { checks } = await this.health.ready();
    return { available: checks.some(({ name, status }) => name === 'query' && status === 'ok') };
  }
}
