/** Adds the Items page to the console. It is separate, so that a daemon without a console does not load that package. */
import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { MicroclusterModule } from '@microcluster/nest';
import { Item } from './item.entity.js';
import { ItemsPage } from './items.page.js';

@Module({
  imports: [
    TypeOrmModule.forFeature([Item]),
    MicroclusterModule.forManagement({
      scopes: {
        'items:read': { description: 'List the items', preset: 'operator' },
        'items:write': { description: 'Add, rename and delete items' },
      },
    }),
  ],
  providers: [ItemsPage],
})
export class ItemsPageModule {}
