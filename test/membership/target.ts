/** Requests with `?target=` on a real cluster. */
import { describe, expect, it } from 'vitest';
import type { DaemonCluster } from '../support/cluster.js';

const hook = (target: string) => `/core/internal/hooks/pre-remove?target=${target}`;

/** Defines the tests for a cluster of three. They leave the third member killed. */
export function describeTargets(given: () => DaemonCluster): void {
  describe('a request with a target', () => {
    it.each(['', 'c1', 'c2'])('runs on the targeted member: %j', async (target) => {
      const response = await given().member(1).request('POST', hook(target), { force: false });
      expect(response.text).toBe(
        '{"type":"sync","status":"Success","status_code":200,"operation":"","error_code":0,"error":"","metadata":{}}\n',
      );
    });

    it('reports an error of the targeted member', async () => {
      const path = '/core/internal/hooks/on-new-member?target=c2';
      const body = { new_member: { name: '', address: '', certificate: '' } };
      const response = await given().member(1).request('POST', path, body);
      expect(response.error).toMatch(/^Failed to send request to target "c2": /);
    });

    it('is rejected for an unknown name', async () => {
      const response = await given().member(1).request('POST', hook('c9'), { force: false });
      expect([response.status, response.error]).toEqual([
        400,
        'Failed to get cluster member for request target name "c9": CoreClusterMember not found',
      ]);
    });

    it('is rejected from an untrusted client', async () => {
      const [first] = given().members;
      const response = await first?.requestTls(undefined, 'POST', hook('c2'), { force: false });
      expect(response?.status).toBe(403);
    });

    it('reports an unreachable member', async () => {
      await given().member(3).kill();
      const response = await given().member(1).request('POST', hook('c3'), { force: false });
      expect(response.status).toBe(500);
      expect(response.error).toMatch(/^Failed to send request to target "c3": /);
    });
  });
}
