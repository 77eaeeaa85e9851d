/** Lets all downloads of a file share one copy of its chunks, so that many slow clients need no more memory than one. */
export class SharedChunks {
  private readonly chunks = new Map<string, WeakRef<Buffer>>();
  private readonly cleanup = new FinalizationRegistry<string>((id) => {
    if (this.chunks.get(id)?.deref() === undefined) this.chunks.delete(id);
  });

  /**
   * Returns the copy that another download still holds, or else `data`.
   *
   * @param id identifies the content of the chunk
   */
  share(id: string, data: Buffer): Buffer {
    const known = this.chunks.get(id)?.deref();
    if (known !== undefined) return known;
    this.chunks.set(id, new WeakRef(data));
    this.cleanup.register(data, id);
    return data;
  }
}
