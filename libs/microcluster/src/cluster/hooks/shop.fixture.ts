/** A small application that seeds its database at startup. */
import { Injectable, type ModuleMetadata, type OnModuleInit } from '@nestjs/common';
import { InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
import { Column, Entity, PrimaryGeneratedColumn, Repository } from 'typeorm';
import type { DaemonArgs } from '../../module/daemon-args.js';
import type { SchemaUpdate } from '../../settings/schema-update.js';

@Entity({ name: 'items' })
export class Item {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column({ type: 'text', unique: true })
  name!: string;
}

const createItems: SchemaUpdate = async ({ execute }) => {
  await execute(
    'CREATE TABLE items (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL UNIQUE)',
  );
};

/** Seeds the table if it is empty. */
@Injectable()
export class Defaults implements OnModuleInit {
  constructor(@InjectRepository(Item) private readonly items: Repository<Item>) {}

  async onModuleInit(): Promise<void> {
    if ((await this.items.count()) === 0) await this.items.save([{ name: 'pen' }, { name: 'ink' }]);
  }
}

export const SHOP: Partial<DaemonArgs> = { entities: [Item], migrations: [createItems] };

/** An application with these providers, which may inject the repository of items. */
export function shopOf(...providers: NonNullable<ModuleMetadata['providers']>): ModuleMetadata {
  return { imports: [TypeOrmModule.forFeature([Item])], providers };
}
