/** A part of a public object that only our own packages use. A property would become part of the released API. */
export class InternalPart<Owner extends object, Part> {
  readonly #parts = new WeakMap<Owner, Part>();

  /** Called by the owner's constructor. */
  attach(owner: Owner, part: Part): Part {
    this.#parts.set(owner, part);
    return part;
  }

  of(owner: Owner): Part {
    const part = this.#parts.get(owner);
    if (part === undefined) throw new TypeError('The object is from another copy of this package');
    return part;
  }
}
