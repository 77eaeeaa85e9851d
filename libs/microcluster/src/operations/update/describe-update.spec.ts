import { expect, it } from 'vitest';
import { describeUpdate } from './describe-update.js';

it("explains the outage of a waiting upgrade without the developer's reason", () => {
  const dryRun = {
    summary: 'Passed',
    waiting_reason: 'migration 2 is not marked with expand() or contract()',
    has_contracts: false,
    deleted: [],
    warnings: [],
  };
  const status = { id: 'file', phase: 'checked', error: null, dry_run: dryRun };
  const report = { version: '1.0.0', unsupported: null, unhealthy: null, installer: status };
  const upload = { id: 'file', version: '2.0.0', notes: '', tester: 'c1' };

  const { plan } = describeUpdate({ upload }, [{ name: 'c1', isVoter: true, report }], true);

  expect(plan?.effects?.availability).toMatch(/^There is an outage.*cannot run side by side/);
  expect(JSON.stringify(plan)).not.toMatch(/expand|contract/);
});
