/**
 * The example's second release, which adds a column. `ITEMS_RELEASE=2` loads this file, so that the demo can upgrade a
 * cluster with one build. A real release would declare the column in the entity.
 */
import { expand } from '@microcluster/nest';
import { Column, type MigrationInterface, type QueryRunner } from 'typeorm';
import { Item } from './item.entity.js';

Column({ type: 'integer', default: 1 })(Item.prototype, 'quantity');

class AddQuantity1800000000000 implements MigrationInterface {
  async up(queryRunner: QueryRunner): Promise<void> {
    await queryRunner.query('ALTER TABLE "items" ADD COLUMN "quantity" INTEGER NOT NULL DEFAULT 1');
  }

  async down(queryRunner: QueryRunner): Promise<void> {
    await queryRunner.query('ALTER TABLE "items" DROP COLUMN "quantity"');
  }
}

export const migrations = [expand(AddQuantity1800000000000)];
