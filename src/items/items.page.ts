/** The Items page of the console. */
import { BadRequestException } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import {
  ConsoleAction,
  ConsolePage,
  type ConsoleActionCall,
  type ConsoleRepositoryRows,
} from '@microcluster/console';
import { Repository } from 'typeorm';
import { Item, MAX_NAME_LENGTH } from './item.entity.js';

@ConsolePage('Items', {
  description: 'The rows that the example application stores.',
  scope: 'items:read',
  columns: ['name', 'id'],
})
export class ItemsPage {
  constructor(@InjectRepository(Item) private readonly items: Repository<Item>) {}

  list(): ConsoleRepositoryRows<Item> {
    return { repository: this.items, order: { id: 'DESC' } };
  }

  @ConsoleAction('Add item', { on: 'page', scope: 'items:write', fields: { name: 'Name' } })
  async add({ input }: ConsoleActionCall<undefined, { name: string }>): Promise<string> {
    const { id } = await this.items.save(this.items.create({ name: validName(input.name) }));
    return `Added item ${id}`;
  }

  @ConsoleAction('Rename', { scope: 'items:write', fields: { name: 'New name' } })
  async rename({ row, input }: ConsoleActionCall<Item, { name: string }>): Promise<string> {
    await this.items.update(row.id, { name: validName(input.name) });
    return `Renamed item ${row.id}`;
  }

  @ConsoleAction('Delete', {
    scope: 'items:write',
    confirm: 'The item cannot be recovered.',
    danger: true,
    command: 'microctl sql "DELETE FROM items WHERE id = {id}"',
  })
  async remove({ row }: ConsoleActionCall<Item>): Promise<string> {
    await this.items.delete(row.id);
    return `Deleted item ${row.id}`;
  }
}

function validName(name: string): string {
  if (name.length <= MAX_NAME_LENGTH) return name;
  throw new BadRequestException(`The name must have at most ${MAX_NAME_LENGTH} characters`);
}
