/** Entities that work on SQLite and on PostgreSQL. */
import { Column, Entity, ManyToOne, PrimaryGeneratedColumn } from 'typeorm';

@Entity()
class Author {
  @PrimaryGeneratedColumn() id!: number;
  @Column({ unique: true }) name!: string;
  @Column({ default: 0 }) posts!: number;
  @Column({ default: true }) active!: boolean;
  @Column({ nullable: true }) joined!: Date;
}

@Entity()
class Post {
  @PrimaryGeneratedColumn() id!: number;
  @Column('text') title!: string;
  @Column('decimal', { precision: 30, scale: 2, nullable: true }) price!: number;
  @Column('json', { nullable: true }) extra!: object;
  @ManyToOne(() => Author) author!: Author;
}

export const options = { entities: [Author, Post] };
