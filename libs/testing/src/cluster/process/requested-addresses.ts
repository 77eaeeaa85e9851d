/** Requests a member's addresses from the test process, so that they are unique and stay the same across restarts. */
import type { AddressSource } from '../../address-book.js';

export class RequestedAddresses implements AddressSource {
  private readonly waiting = new Map<string, ((address: string) => void)[]>();

  /** @param sendRequest sends a request, whose response must be passed to {@link receive} */
  constructor(private readonly sendRequest: (purpose: string) => void) {}

  addressOf(purpose: string): Promise<string> {
    return new Promise((resolve) => {
      this.waiting.set(purpose, [...(this.waiting.get(purpose) ?? []), resolve]);
      this.sendRequest(purpose);
    });
  }

  receive(purpose: string, address: string): void {
    const resolvers = this.waiting.get(purpose) ?? [];
    this.waiting.delete(purpose);
    for (const resolve of resolvers) resolve(address);
  }
}
