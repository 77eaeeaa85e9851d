/** Starts the services of a Compose file, as Compose itself has resolved it, without a container engine. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { Host } from '../support/hosts.js';
import { Container, type Mount } from './container.js';
import type { Image } from './image.js';
import { run } from './run.js';

const serviceSchema = z.object({
  hostname: z.string().optional(),
  command: z.array(z.string()).nullish(),
  environment: z.record(z.string(), z.string()).optional(),
  healthcheck: z.object({ test: z.array(z.string()).optional() }),
  tmpfs: z.array(z.string()).default([]),
  volumes: z.array(
    z.object({ source: z.string(), target: z.string(), read_only: z.boolean().optional() }),
  ),
});
const modelSchema = z.object({ services: z.record(z.string(), serviceSchema) });

export class Compose {
  private constructor(
    private readonly model: z.infer<typeof modelSchema>,
    private readonly image: Image,
    private readonly volumes: string,
  ) {}

  /** @param volumes an existing folder for the volumes */
  static async load(
    program: string,
    project: string,
    image: Image,
    volumes: string,
  ): Promise<Compose> {
    const config = await run(program, ['config', '--format=json'], { cwd: project });
    return new Compose(modelSchema.parse(JSON.parse(config)), image, volumes);
  }

  service(name: string): z.infer<typeof serviceSchema> {
    return serviceSchema.parse(this.model.services[name]);
  }

  async start(name: string, host: Host): Promise<Container> {
    const { command, environment, tmpfs, volumes } = this.service(name);
    const mounts: Mount[] = [];
    const scratch = tmpfs.map((target) => ({ source: `${name}-tmpfs`, target, read_only: false }));
    for (const { source, target, read_only: readOnly } of [...volumes, ...scratch]) {
      const volume = join(this.volumes, `volume-${source}`);
      // A new volume gets the owner, mode and contents of the image's folder.
      if (!existsSync(volume))
        await run('cp', ['--archive', join(this.image.root, target), volume]);
      mounts.push({ source: volume, target, readOnly });
    }
    return new Container(this.image, host, { command: command ?? undefined, environment, mounts });
  }
}
