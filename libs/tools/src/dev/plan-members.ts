/** Assigns each member its name, its state directory and its ports. */
import { join } from 'node:path';
import { ToolError } from '../tool-error.js';
import { emptyDataAdvice, type DevState } from './dev-state.js';
import { printStatus } from './output.js';
import { freePorts, HOST, whyUnavailable } from './ports.js';

const DEFAULT_MEMBERS = 3;
const DEFAULT_HTTP_PORT = 3_000;
const DEFAULT_DEBUGGER_PORT = 9_229;

export interface MemberPlan {
  readonly index: number;
  readonly name: string;
  readonly stateDir: string;
  /** Where the other members reach it. */
  readonly address: string;
  /** The address of its public server. */
  readonly httpAddress: string;
  /** The address of its management server, which serves the console. It has no TLS, so a browser does not warn. */
  readonly managementAddress: string;
  readonly debuggerAddress: string | undefined;
}

export interface PlanOptions {
  /** Default: as many as the cluster has, or three for a new cluster, or one on macOS. */
  readonly members?: number;
  /** The HTTP port of the first member, or 0 for any. Default: the first free ports from 3000 on. */
  readonly port?: number;
  /** Opens debugger ports: the first free ones from this port on, or from 9229. */
  readonly inspect?: number | true;
}

/** Also records the ports of new members in `state`. */
export async function planMembers(state: DevState, options: PlanOptions): Promise<MemberPlan[]> {
  const existing = state.record.ports;
  const count =
    options.members ?? (process.platform === 'darwin' ? 1 : existing.length || DEFAULT_MEMBERS);
  if (count < existing.length) {
    throw new ToolError(
      `The development cluster has ${existing.length} members, and cannot shrink to ${count}.\n` +
        emptyDataAdvice(state.project, ` --members ${count}`),
    );
  }
  for (const [index, port] of existing.entries()) {
    if ((await whyUnavailable(port)) === undefined) continue;
    throw new ToolError(
      `Port ${port}, at which the other members reach n${index + 1}, is in use. Stop the program that uses it, or ` +
        `start with other data, which gets other ports.\n${emptyDataAdvice(state.project)}`,
    );
  }
  const http = await httpPorts(count, options.port, existing);
  const added = await freePorts(count - existing.length, [...existing, ...http]);
  state.update({ ports: [...existing, ...added] });
  const management = await freePorts(count, [...state.record.ports, ...http]);
  const taken = [...state.record.ports, ...http, ...management];
  const first = options.inspect === true ? DEFAULT_DEBUGGER_PORT : options.inspect;
  const debuggers = first === undefined ? undefined : await freePorts(count, taken, first);
  return state.record.ports.map((port, index) => ({
    index,
    name: `n${index + 1}`,
    stateDir: join(state.path, `n${index + 1}`),
    address: `${HOST}:${port}`,
    httpAddress: `${HOST}:${http[index]}`,
    managementAddress: `http://${HOST}:${management[index]}`,
    debuggerAddress: debuggers && `${HOST}:${debuggers[index]}`,
  }));
}

async function httpPorts(
  count: number,
  first: number | undefined,
  taken: readonly number[],
): Promise<number[]> {
  if (first === 0) return freePorts(count, taken);
  const wanted = Array.from({ length: count }, (_, index) => (first ?? DEFAULT_HTTP_PORT) + index);
  if (first === undefined) {
    const ports = await freePorts(count, taken, DEFAULT_HTTP_PORT);
    const busy = wanted.find((port) => !ports.includes(port));
    if (busy !== undefined) {
      printStatus(`Port ${busy} is in use, so the members listen on ${ports.join(', ')}.`);
    }
    return ports;
  }
  for (const port of wanted) {
    const reason = taken.includes(port) ? 'EADDRINUSE' : await whyUnavailable(port);
    if (reason === undefined) continue;
    throw new ToolError(
      `Cannot listen on port ${port}: ${reason === 'EADDRINUSE' ? 'it is in use' : reason}. Pass another --port.`,
    );
  }
  return wanted;
}
