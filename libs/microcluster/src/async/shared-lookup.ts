/** Looks up values by key, with one read at a time for all callers. */
import { SerialQueue } from './serial-queue.js';

/** A caller shares only a read that begins after its call, so it sees every change that was completed before. */
export class SharedLookup<Value extends { readonly id: string }> {
  private readonly reads = new SerialQueue();
  private next: { readonly ids: Set<string>; readonly values: Promise<Value[]> } | undefined;

  constructor(private readonly read: (ids: readonly string[]) => Promise<Value[]>) {}

  /** Rejects with the error of the read. */
  async get(id: string): Promise<Value | undefined> {
    if (this.next === undefined) {
      const ids = new Set<string>();
      const values = this.reads.run(() => {
        // `run` never calls this synchronously, so the assignment below has happened.
        this.next = undefined;
        return this.read([...ids]);
      });
      this.next = { ids, values };
    }
    this.next.ids.add(id);
    return (await this.next.values).find((value) => value.id === id);
  }
}
