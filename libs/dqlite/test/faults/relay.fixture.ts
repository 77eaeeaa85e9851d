/** A TCP relay for the connections that one node opens to another. It can delay, throttle, refuse and reset them. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

interface Relayed {
  readonly near: Socket;
  readonly far: Socket;
  readonly held: Buffer[];
  readonly inTransit: Buffer[];
}

export class Relay {
  /** Whether new connections are reset. */
  refuses = false;
  /** The number of connection attempts. */
  attempts = 0;
  /** What the opening node has sent, including the bytes that are held. */
  sentBytes = 0;
  /** Throttles what the opening node sends. All its connections share the bandwidth. */
  link: { readonly bytesPerSecond: number; readonly delayMs: number } | undefined;
  /** When the link will have carried all bytes so far, from `performance.now()`. */
  #idleAt = 0;
  readonly #relayed = new Set<Relayed>();
  readonly #holding = new Set<Relayed>();
  readonly #server = createServer({ noDelay: true }, (near) => this.#accept(near));
  readonly #targetPort: number;
  #holdsNew = false;

  private constructor(targetPort: number) {
    this.#targetPort = targetPort;
  }

  static async to(address: string): Promise<Relay> {
    const relay = new Relay(Number(address.split(':')[1]));
    await once(relay.#server.listen(0, '127.0.0.1'), 'listening');
    return relay;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Whether any bytes are waiting for {@link release}. */
  get hasHeldBytes(): boolean {
    return [...this.#holding].some(({ held }) => held.length > 0);
  }

  /** Delays everything that the opening node sends. */
  hold(): void {
    this.#holdsNew = true;
    for (const relayed of this.#relayed) this.#holding.add(relayed);
  }

  release(): void {
    this.#holdsNew = false;
    for (const { far, held } of this.#holding) far.write(Buffer.concat(held.splice(0)));
    this.#holding.clear();
  }

  /** Closes all connections, and discards the held bytes. */
  reset(): void {
    this.#holdsNew = false;
    for (const { near } of this.#relayed) near.destroy();
  }

  close(): void {
    this.#server.close();
    this.reset();
  }

  #forward({ near, far, inTransit }: Relayed, chunk: Buffer): void {
    if (this.link === undefined) return void far.write(chunk);
    const now = performance.now();
    this.#idleAt = Math.max(now, this.#idleAt) + (1000 * chunk.length) / this.link.bytesPerSecond;
    near.pause();
    inTransit.push(chunk);
    setTimeout(() => near.resume(), this.#idleAt - now);
    setTimeout(() => far.write(inTransit.shift() ?? ''), this.#idleAt - now + this.link.delayMs);
  }

  #accept(near: Socket): void {
    this.attempts += 1;
    near.on('error', () => undefined);
    if (this.refuses) return void near.resetAndDestroy();
    const far = connect({ host: '127.0.0.1', port: this.#targetPort, noDelay: true });
    const relayed: Relayed = { near, far, held: [], inTransit: [] };
    this.#relayed.add(relayed);
    if (this.#holdsNew) this.#holding.add(relayed);
    near.on('data', (chunk: Buffer) => {
      this.sentBytes += chunk.length;
      if (this.#holding.has(relayed)) relayed.held.push(chunk);
      else this.#forward(relayed, chunk);
    });
    far.on('error', () => undefined).pipe(near);
    const end = (): void => {
      this.#relayed.delete(relayed);
      this.#holding.delete(relayed);
      near.destroy();
      far.destroy();
    };
    near.on('close', end);
    far.on('close', end);
  }
}
