/** Builds the runtime stage of a project's Dockerfile with Buildah, which needs no container engine. */
import { chmod, cp, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { run } from './run.js';

const configSchema = z.object({
  User: z.string(),
  Env: z.array(z.string()),
  Entrypoint: z.array(z.string()),
  Cmd: z.array(z.string()),
  Volumes: z.record(z.string(), z.unknown()),
  Healthcheck: z.object({ Test: z.array(z.string()) }),
});

export interface Image {
  /** The folder with the image's files. */
  readonly root: string;
  readonly config: z.infer<typeof configSchema>;
}

/**
 * The build stage would take a minute to install the npm packages, so the project's own bundle replaces its result.
 *
 * @param buildah the program from `ciTool`, next to which the base image is stored
 * @param directory a new folder for the image
 */
export async function buildImage(
  buildah: string,
  project: string,
  directory: string,
): Promise<Image> {
  const [stage, root] = [join(directory, 'stage'), join(directory, 'root')];
  await cp(join(project, 'bundle'), join(stage, 'project/bundle'), { recursive: true });
  const tool = dirname(dirname(buildah));
  const call = (...args: string[]): Promise<string> =>
    // A killed Buildah leaves no mount behind if it has its own namespace.
    run('unshare', [
      '--mount',
      buildah,
      `--root=${join(directory, 'storage')}`,
      `--runroot=${join(directory, 'run')}`,
      '--storage-driver=overlay',
      `--storage-opt=overlay.imagestore=${join(tool, 'images')}`,
      ...args,
    ]);
  await call(
    'build',
    `--signature-policy=${join(tool, 'root/etc/containers/policy.json')}`,
    '--pull=never',
    '--isolation=chroot',
    '--format=docker',
    `--build-context=build=${stage}`,
    `--output=type=local,dest=${root}`,
    '--tag=notes',
    project,
  );
  await chmod(root, 0o755);
  // An engine adds these mount points.
  for (const file of ['hosts', 'resolv.conf']) await writeFile(join(root, 'etc', file), '');
  const { Docker } = JSON.parse(await call('inspect', '--type=image', 'notes'));
  return { root, config: configSchema.parse(Docker.config) };
}
