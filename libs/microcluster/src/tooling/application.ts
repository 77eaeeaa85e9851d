/** What the tools get from the application whose main file they run. */
import type { DqliteDataSource } from '@microcluster/dqlite';
import type { ModulesContainer } from '@nestjs/core';
import type { Features } from '../settings/features.js';
import type { ParsedDaemonArgs } from '../settings/parse-daemon-args.js';

export interface ToolApplication {
  readonly args: ParsedDaemonArgs;
  readonly modules: ModulesContainer;
  readonly features: () => Features;
  /** Has the application's entities, and no database. */
  readonly createDataSource: (args: ParsedDaemonArgs) => Promise<DqliteDataSource>;
}
