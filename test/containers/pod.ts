/** Turns the spec of a pod into the options of its container, as the kubelet does. */
import { chmod, chown, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { ContainerOptions, Mount } from './container.js';
import type { ControlPlane } from './control-plane.js';

export const NAMESPACE = '/api/v1/namespaces/default';
/** With `fsGroup`, the root of a volume belongs to root and to that group, and is group-writable and setgid. */
const VOLUME_MODE = 0o2775;

const probeSchema = z.object({
  httpGet: z.object({ path: z.string(), port: z.string() }),
  periodSeconds: z.number(),
  failureThreshold: z.number(),
});
const containerSchema = z.object({
  image: z.string(),
  env: z.array(
    z.union([
      z.object({ name: z.string(), value: z.string() }),
      z.object({
        name: z.string(),
        valueFrom: z.object({ fieldRef: z.object({ fieldPath: z.literal('metadata.name') }) }),
      }),
    ]),
  ),
  ports: z.array(z.object({ name: z.string(), containerPort: z.number() })),
  livenessProbe: probeSchema,
  readinessProbe: probeSchema,
  volumeMounts: z.array(
    z.object({ name: z.string(), mountPath: z.string(), readOnly: z.boolean().optional() }),
  ),
});
const volumeSchema = z.object({
  name: z.string(),
  secret: z.object({ secretName: z.string(), defaultMode: z.number() }).optional(),
  persistentVolumeClaim: z.object({ claimName: z.string() }).optional(),
});
export const podSchema = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    deletionTimestamp: z.string().optional(),
  }),
  spec: z.object({
    hostname: z.string(),
    subdomain: z.string(),
    securityContext: z.object({
      runAsUser: z.number(),
      runAsGroup: z.number(),
      fsGroup: z.number(),
    }),
    containers: z.tuple([containerSchema]),
    volumes: z.array(volumeSchema),
  }),
});
export type Pod = z.infer<typeof podSchema>;

/** The URL of a named port of the pod, from inside the pod. */
export function urlOf({ spec }: Pod, port: string, path: string): string {
  const found = spec.containers[0].ports.find(({ name }) => name === port);
  return `http://127.0.0.1:${found?.containerPort}${path}`;
}

/** @param directory an existing folder for the volumes */
export async function containerOptionsOf(
  pod: Pod,
  plane: ControlPlane,
  directory: string,
): Promise<ContainerOptions> {
  const { containers, securityContext, volumes } = pod.spec;
  const { runAsUser, runAsGroup, fsGroup } = securityContext;
  const mounts: Mount[] = [];
  for (const { name, mountPath, readOnly } of containers[0].volumeMounts) {
    const volume = volumeSchema.parse(volumes.find((candidate) => candidate.name === name));
    const source = join(
      directory,
      volume.persistentVolumeClaim?.claimName ?? `${pod.metadata.uid}-${name}`,
    );
    await mkdir(source, { recursive: true });
    await setAccess(source, fsGroup, VOLUME_MODE);
    if (volume.secret !== undefined) {
      const secret = await plane.call('GET', `${NAMESPACE}/secrets/${volume.secret.secretName}`);
      const { data } = z.object({ data: z.record(z.string(), z.string()) }).parse(secret);
      for (const [key, value] of Object.entries(data)) {
        await writeFile(join(source, key), value, 'base64');
        await setAccess(join(source, key), fsGroup, volume.secret.defaultMode);
      }
    }
    mounts.push({ source, target: mountPath, readOnly });
  }
  return { environment: environmentOf(pod), mounts, user: `${runAsUser}:${runAsGroup}` };
}

function environmentOf({ metadata, spec }: Pod): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const variable of spec.containers[0].env) {
    environment[variable.name] =
      'value' in variable
        ? variable.value.replaceAll(
            /\$\((\w+)\)/g,
            (text, name: string) => environment[name] ?? text,
          )
        : metadata.name;
  }
  return environment;
}

async function setAccess(path: string, group: number, mode: number): Promise<void> {
  await chown(path, 0, group);
  await chmod(path, mode);
}
