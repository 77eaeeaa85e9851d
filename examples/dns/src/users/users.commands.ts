import { randomBytes } from 'node:crypto';
import { CliCommand, CliGroup, type CliCall } from '@microcluster/nest';
import { BadRequestException, Injectable, NotFoundException } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { Session, User } from './entities.js';
import { hashPassword } from './passwords.js';

/** `dnsctl users`. The daemon generates each password, so it is strong and never appears in a command line. */
@Injectable()
@CliGroup('users', 'Manage the users of the API and the console')
export class UsersCommands {
  constructor(private readonly database: DataSource) {}

  @CliCommand('list', { description: 'List the users', columns: ['name', 'role'], readOnly: true })
  list(): Promise<User[]> {
    return this.database.manager.find(User, { order: { name: 'ASC' } });
  }

  @CliCommand('set <name> <role>', {
    description: 'Add or reset an admin or a viewer, and print the new password',
  })
  async set({ args: [name = '', role] }: CliCall): Promise<string> {
    if (!/^[\w.@-]{1,100}$/.test(name) || (role !== 'admin' && role !== 'viewer')) {
      throw new BadRequestException('Give a name such as alice, and the role admin or viewer');
    }
    const password = randomBytes(18).toString('base64url');
    const passwordHash = await hashPassword(password);
    await this.database.transaction(async (manager) => {
      await manager.delete(Session, { user: { name } });
      await manager.upsert(User, { name, role, passwordHash }, ['name']);
    });
    return password;
  }

  @CliCommand('remove <name>', { description: 'Remove a user, and end its sessions' })
  async remove({ args: [name = ''] }: CliCall): Promise<void> {
    const { affected } = await this.database.manager.delete(User, { name });
    if (affected === 0) throw new NotFoundException(`There is no user ${name}`);
  }
}
