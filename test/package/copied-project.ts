/** Checks the copied form of a generated project. */
import { expect } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import type { GeneratedProject } from './generated-project.js';

/**
 * Runs a member from the folder `bundle` beside the project, from which Node finds none of the project's packages.
 *
 * @param built the output of the build
 */
export async function expectCopyToServe(project: GeneratedProject, built: string): Promise<void> {
  expect(built).toMatch(/^Copying the code/m);
  const [address = '', web = ''] = await freeAddresses(2);
  const { code, output } = await project.run(
    `cd ..
    bundle/bin/notes > log 2>&1 &
    bundle/bin/notesctl waitready --timeout 2m && bundle/bin/notesctl init n1 ${address} --bootstrap || { cat log; exit 1; }
    curl --silent --retry 30 --retry-all-errors --fail --json '{"text":"hello"}' http://${web}/notes
    kill $!; wait
    echo; find bundle -type d -regex '.*/node_modules/\\(@nestjs/co[a-z]*\\|typeorm\\|reflect-metadata\\)' | sort`,
    { STATE_DIR: 'state', HTTP_ADDRESS: web },
  );

  expect(code, output).toBe(0);
  expect(output).toContain('"text":"hello"');
  expect(output.match(/^bundle\/.*/gm)).toEqual(
    ['@nestjs/common', '@nestjs/core', 'reflect-metadata', 'typeorm'].map(
      (name) => `bundle/node_modules/${name}`,
    ),
  );
}
