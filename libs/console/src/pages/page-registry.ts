/** Finds the application's pages at startup. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { ScopeCatalog } from '@microcluster/nest';
import { Injectable, NotFoundException, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { HiddenColumns, type HiddenProperties } from '../hidden-columns.js';
import { ApplicationPage } from './application-page.js';
import { mistake, parsePage } from './declaration.js';
import { declaredActionsOf, declaredPageOf, type ConsolePageProvider } from './decorators.js';

@Injectable()
export class PageRegistry implements OnModuleInit {
  private readonly byId = new Map<string, ApplicationPage>();
  /** Follows the data source's entities, which it knows only when the database is open. */
  private hidden: HiddenColumns | undefined;

  constructor(
    private readonly discovery: DiscoveryService,
    private readonly scopes: ScopeCatalog,
    private readonly dataSource: DqliteDataSource,
  ) {}

  /** @throws ConfigurationError if a declaration has a mistake */
  onModuleInit(): void {
    // Skip repeated instances, because `useExisting` gives one instance several wrappers.
    const seen = new Set<object>();
    for (const wrapper of [...this.discovery.getProviders(), ...this.discovery.getControllers()]) {
      const instance: unknown = wrapper.instance;
      if (typeof instance !== 'object' || instance === null || seen.has(instance)) continue;
      seen.add(instance);
      this.add(instance, () => wrapper.isDependencyTreeStatic() && !wrapper.isTransient);
    }
  }

  /** By title. */
  get all(): ApplicationPage[] {
    return [...this.byId.values()].toSorted((a, b) =>
      a.declaration.title.localeCompare(b.declaration.title, 'en'),
    );
  }

  /** @throws NotFoundException */
  get(id: string): ApplicationPage {
    const page = this.byId.get(id);
    if (page !== undefined) return page;
    throw new NotFoundException(`This member has no page "${id.slice(0, 100)}"`);
  }

  private add(provider: object, isSingleton: () => boolean): void {
    const declared = declaredPageOf(provider);
    if (declared === undefined) {
      const [action] = declaredActionsOf(provider);
      if (action === undefined) return;
      const where = `@ConsoleAction() on ${provider.constructor.name}.${action.method}()`;
      throw mistake(where, 'add @ConsolePage() to the class');
    }
    const declaration = parsePage(provider, declared);
    const { id, className, scope, actions } = declaration;
    const where = `@ConsolePage() on ${className}`;
    if (!isSingleton()) {
      throw mistake(
        where,
        'the class or one of its dependencies is request-scoped or transient; use the default scope',
      );
    }
    const other = this.byId.get(id)?.declaration.className;
    if (other !== undefined) {
      throw mistake(
        where,
        `${other} has the ID "${id}" too; set another "id", and list each class as a provider of only one module`,
      );
    }
    this.scopes.requireDeclared(scope, where);
    for (const action of actions) {
      this.scopes.requireDeclared(action.scope, `@ConsoleAction() on ${className}.${action.id}()`);
    }
    const page = new ApplicationPage(declaration, provider as ConsolePageProvider, this.properties);
    this.byId.set(id, page);
  }

  private readonly properties: HiddenProperties = {
    hasProperty: (...names) => this.hiddenColumns().hasProperty(...names),
  };

  private hiddenColumns(): HiddenColumns {
    const entities = this.dataSource.entityMetadatas;
    if (this.hidden?.entities !== entities) this.hidden = new HiddenColumns(entities);
    return this.hidden;
  }
}
