/** Tells every session which scopes exist, and which of them the application's pages need. */
import { ManagementRoute, ScopeCatalog } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { PageRegistry } from '../pages/page-registry.js';
import type { OfferedScope, PageScope } from './access.types.js';

const ANY_SESSION = { scope: 'authenticated', needsDatabase: false };

@Injectable()
export class AccessRoutes {
  constructor(
    private readonly catalog: ScopeCatalog,
    private readonly pages: PageRegistry,
  ) {}

  /** The declared scopes come before the built-in ones, because most users need only those. */
  @ManagementRoute('GET', 'console/scopes', ANY_SESSION)
  scopes(): OfferedScope[] {
    const builtIn = new ScopeCatalog();
    return this.catalog.all.toSorted(
      (a, b) => Number(builtIn.has(a.name)) - Number(builtIn.has(b.name)),
    );
  }

  @ManagementRoute('GET', 'console/page-scopes', ANY_SESSION)
  pageScopes(): PageScope[] {
    return this.pages.all.map(({ declaration: { id, title, scope } }) => ({ id, title, scope }));
  }
}
