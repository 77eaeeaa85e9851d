/** A daemon with a management server on loopback, used as a browser or a script uses it. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import type { Login } from '@microcluster/nest/client';
import type { Daemon } from '../support/daemon.js';
import { toParsedResponse, type ParsedResponse } from '../../scripts/demo/requests.mjs';

const TIMEOUT_MS = 60_000;

export class ManagedMember {
  private constructor(
    readonly daemon: Daemon,
    readonly url: string,
  ) {}

  /** Call it before the daemon starts. */
  static async of(daemon: Daemon): Promise<ManagedMember> {
    const url = `http://${await freeAddress()}`;
    daemon.nextArguments.push('--management-address', url);
    return new ManagedMember(daemon, url);
  }

  async request(
    token: string | undefined,
    method: string,
    path: string,
    body?: unknown,
  ): Promise<ParsedResponse> {
    const response = await this.send(token, method, path, body);
    const code = response.headers.get('x-microcluster-error') ?? '';
    return toParsedResponse(response.status, await response.text(), code);
  }

  /** The status of `GET /core/1.0/sessions/current`, followed by its error message if it has one. */
  async check(token: string): Promise<string> {
    const { status, error } = await this.request(token, 'GET', '/core/1.0/sessions/current');
    return `${status} ${error}`.trim();
  }

  /** Requests a login link on the control socket. */
  async link(name = 'ops', scopes = ['admin']): Promise<string> {
    const response = await this.daemon.request('POST', '/core/control/login-links', {
      name,
      scopes,
    });
    return metadataOf<{ url: string }>(response).url;
  }

  redeem(code: string): Promise<ParsedResponse> {
    return this.request(undefined, 'POST', '/core/1.0/sessions', { code });
  }

  async logIn(name?: string, scopes?: string[]): Promise<Login> {
    return metadataOf(await this.redeem(await this.link(name, scopes)));
  }

  /** Opens the event stream. `ended` resolves when the member closes it, and rejects after the timeout. */
  async stream(token: string): Promise<{ ended: Promise<void> }> {
    const response = await this.send(token, 'GET', '/core/1.0/events');
    if (response.status !== 200) throw new Error(await response.text());
    const ended = response.text().then(
      () => undefined,
      (error: Error) => {
        if (error.name === 'TimeoutError') throw error;
      },
    );
    return { ended };
  }

  private send(token: string | undefined, method: string, path: string, body?: unknown) {
    return fetch(`${this.url}${path}`, {
      method,
      headers: {
        // The process behind a kept connection may have been killed.
        connection: 'close',
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
  }
}

/** @throws unless the request succeeded */
export function metadataOf<T>({ status, error, metadata }: ParsedResponse): T {
  if (status !== 200) throw new Error(`${status} ${error}`);
  return metadata as T;
}
