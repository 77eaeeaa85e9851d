/** The entity that the example application stores. */
import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

export const MAX_NAME_LENGTH = 255;

@Entity({ name: 'items' })
export class Item {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column({ type: 'text' })
  name!: string;
}
