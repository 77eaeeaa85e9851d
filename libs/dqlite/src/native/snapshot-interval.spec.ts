import { expect, it } from 'vitest';
import { generateNodeId } from './node-id.js';
import { intervalScale } from './snapshot-interval.js';

it('gives nodes different snapshot intervals, so that a quorum does not write snapshots at the same time', () => {
  const scales = Array.from({ length: 9 }, (_, at) =>
    intervalScale(generateNodeId(`10.0.0.${at}:8443`)),
  );

  expect(new Set(scales.map((scale) => scale.toFixed(3))).size).toBeGreaterThan(6);
  expect(scales.filter((scale) => scale < 1 || scale > 1.5)).toEqual([]);
});
