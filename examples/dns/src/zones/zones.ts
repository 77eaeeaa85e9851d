import {
  BadRequestException,
  ConflictException,
  Injectable,
  NotFoundException,
} from '@nestjs/common';
import { DataSource, Not, type EntityManager } from 'typeorm';
import { RecordSet, Zone } from './entities.js';
import { fullName, recordSetSchema, type RecordKey } from './schemas.js';

/** Changes zones and records for the API and the console. Each check shares a transaction with its write. */
@Injectable()
export class Zones {
  constructor(private readonly database: DataSource) {}

  list(): Promise<Zone[]> {
    return this.database.manager.find(Zone, { order: { name: 'ASC' } });
  }

  async put(zone: Zone): Promise<void> {
    await this.database.transaction(async (manager) => {
      for (const { name } of await manager.find(Zone)) {
        if (name.endsWith(`.${zone.name}`) || zone.name.endsWith(`.${name}`)) {
          throw new ConflictException(`The zone overlaps ${name}. Keep the records in one of them`);
        }
      }
      await manager.upsert(Zone, zone, ['name']);
    });
  }

  /** Also deletes the zone's records. */
  async delete(name: string): Promise<void> {
    await this.database.manager.delete(Zone, { name });
  }

  /** @param zone by default, all zones */
  async records(zone?: string): Promise<RecordSet[]> {
    const { manager } = this.database;
    if (zone !== undefined) await requireZone(manager, zone);
    return manager.find(RecordSet, {
      where: zone === undefined ? {} : { zone },
      order: { zone: 'ASC', name: 'ASC', type: 'ASC' },
    });
  }

  async putRecords(input: unknown): Promise<void> {
    const { data: set, error } = recordSetSchema.safeParse(input);
    if (error) throw new BadRequestException(error.issues.map(({ message }) => message).join('. '));
    await this.database.transaction(async (manager) => {
      const { zone, name, type } = set;
      await requireZone(manager, zone);
      const conflicting = type === 'CNAME' ? Not<typeof type>('CNAME') : 'CNAME';
      if (await manager.existsBy(RecordSet, { zone, name, type: conflicting })) {
        throw new ConflictException('A name with a CNAME can have no other records');
      }
      await manager.upsert(RecordSet, set, ['zone', 'name', 'type']);
      if (type === 'CNAME') await rejectLoop(manager, fullName(set));
    });
  }

  async deleteRecords({ zone, name, type }: RecordKey): Promise<void> {
    await this.database.manager.delete(RecordSet, { zone, name, type });
  }
}

async function requireZone(manager: EntityManager, name: string): Promise<void> {
  if (await manager.existsBy(Zone, { name })) return;
  throw new NotFoundException(`There is no zone ${name}. Create it first`);
}

/** dnsmasq refuses to start with a loop of aliases. */
async function rejectLoop(manager: EntityManager, start: string): Promise<void> {
  const aliases = await manager.findBy(RecordSet, { type: 'CNAME' });
  const targets = new Map(aliases.map((alias) => [fullName(alias), alias.values[0]]));
  const seen = new Set<string>();
  for (let name: string | undefined = start; name !== undefined; name = targets.get(name)) {
    if (seen.has(name)) throw new ConflictException(`The CNAME leads back to ${name}`);
    seen.add(name);
  }
}
