/** The responses of `access.routes.ts`. The UI imports this file, so it has only types. */

/** An item of `GET console/scopes`. */
export interface OfferedScope {
  readonly name: string;
  /** Without a final period. */
  readonly description: string;
  /** The weakest preset that includes the scope. */
  readonly preset: string;
}

/** An item of `GET console/page-scopes`. */
export interface PageScope {
  readonly id: string;
  readonly title: string;
  /** The scope that is needed to read the page. */
  readonly scope: string;
}
