/** The entry point of `microcluster migration` and `microcluster data`, which run the application's main file. */
import { ModulesContainer } from '@nestjs/core';
import { EngineSlot } from '../../database/engine/engine-slot.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { createInternalDataSource } from '../data-sources.js';
import { declaredFeatures } from '../feature.module.js';
import { provide } from './provide.js';

/** Handles a tool's request and exits. The state directory depends on it, so the process never touches the disk. */
export class ToolEntry {}

export const TOOL_ENTRY_PROVIDER = provide(
  ToolEntry,
  { args: DAEMON_ARGS, modules: ModulesContainer },
  async ({ args, modules }) => {
    const directory = process.env['MICROCLUSTER_PLAN_DIRECTORY'];
    if (!directory) return new ToolEntry();
    const { handleToolRequest } = await import('../../tooling/tool-requests.js');
    return handleToolRequest(directory, {
      args,
      modules,
      features: () => declaredFeatures(modules),
      createDataSource: (args) =>
        createInternalDataSource({ args, modules, slot: new EngineSlot() }),
    });
  },
);
