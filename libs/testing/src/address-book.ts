/** Allocates stable addresses to applications under test. */
import { freeAddress } from '@microcluster/dqlite/free-address';

/** Provides the listen addresses of an application under test. */
export interface AddressSource {
  /** @param purpose what the address is for, such as the name of a server */
  addressOf(purpose: string): Promise<string>;
}

/** The addresses of one application. Each is allocated on first use and never changes. */
export class AddressBook implements AddressSource {
  private readonly found = new Map<string, Promise<string>>();

  addressOf(purpose: string): Promise<string> {
    const known = this.found.get(purpose) ?? freeAddress();
    this.found.set(purpose, known);
    return known;
  }
}
