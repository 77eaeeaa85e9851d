/** The entities and controllers of an application of any size. It runs as a member, and on plain Nest. */
import { Controller, Get, Post } from '@nestjs/common';
import { EntitySchema } from 'typeorm';

export const TEXT_COLUMNS = times(8, (at) => `text${at}`);
const ROUTES = {
  list: Get(),
  find: Get(':id'),
  parts: Get(':id/parts'),
  create: Post(),
  update: Post(':id'),
};

export function times(count, create) {
  return Array.from({ length: count }, (_, at) => create(at));
}

export const tableOf = (at) => `table${at}`;
/** The tables form a binary tree. */
export const parentOf = (at) => tableOf(at >> 1);

export function entityOf(at) {
  return new EntitySchema({
    name: tableOf(at),
    columns: {
      id: { type: 'integer', primary: true, generated: true },
      ...Object.fromEntries(TEXT_COLUMNS.map((name) => [name, { type: 'text', nullable: true }])),
    },
    relations: { parent: { type: 'many-to-one', target: parentOf(at) } },
  });
}

export function controllerOf(at) {
  const controller = { [tableOf(at)]: class {} }[tableOf(at)];
  for (const [method, route] of Object.entries(ROUTES)) {
    controller.prototype[method] = () => [];
    route(controller.prototype, method, { value: controller.prototype[method] });
  }
  Controller(tableOf(at))(controller);
  return controller;
}
