import { expect, it } from 'vitest';
import { diagnose } from './diagnose.js';
import { healthy, machine, report, reported, unreachable } from './facts.fixture.js';

const standby = { address: '10.0.0.100', held: false, keepalived_running: true, served: true };
const holder = { ...standby, held: true };

it.each([
  ['one holder', [holder, standby, standby], []],
  ['no virtual address', [undefined, undefined, undefined], []],
  [
    'a member without the setting',
    [holder, standby, undefined],
    ['info: Some members have no virtual address, and cannot take it over: c3'],
  ],
  [
    'only one member with the setting',
    [holder, undefined, undefined],
    ['warning: Some members have no virtual address, and cannot take it over: c2 and c3'],
  ],
  [
    'servers that listen elsewhere',
    [{ ...holder, served: false }, { ...standby, served: false }, standby],
    [
      'critical: No public server of c1 listens on the virtual address',
      'warning: No public server of c2 listens on the virtual address',
    ],
  ],
  [
    'no holder',
    [standby, standby, standby],
    ['critical: No member holds the virtual address 10.0.0.100'],
  ],
  [
    'a holder that may be unreachable',
    [standby, standby, unreachable],
    ['warning: No member that responds holds the virtual address 10.0.0.100'],
  ],
  [
    'two holders',
    [holder, standby, holder],
    ['critical: More than one member holds the virtual address 10.0.0.100: c1 and c3'],
  ],
  [
    'a stopped keepalived',
    [holder, { ...standby, keepalived_running: false }, standby],
    [
      'warning: c2 cannot take over the virtual address, because keepalived does not check its daemon',
    ],
  ],
  [
    'different addresses',
    [holder, standby, { ...holder, address: '10.0.0.10' }],
    ['warning: The members have different virtual addresses: 10.0.0.100 and 10.0.0.10'],
  ],
])('diagnoses %s', (_, states, expected) => {
  const members = states.map((state, at) =>
    machine(
      at + 1,
      state === unreachable ? state : reported(report(at + 1, { virtual_address: state })),
    ),
  );
  const findings = diagnose(healthy({ members })).filter(
    ({ check }) => check === 'virtual-address',
  );
  expect(findings.map(({ severity, problem }) => `${severity}: ${problem}`)).toEqual(expected);
});

it('expects no virtual address on a witness', () => {
  const reports = [
    { virtual_address: holder },
    { virtual_address: standby },
    { placement: { voters: 3, witness: true, failure_domain: '' } },
  ];
  const members = reports.map((it, at) => machine(at + 1, reported({ ...report(at + 1), ...it })));
  expect(diagnose(healthy({ members })).filter(({ check }) => check === 'virtual-address')).toEqual(
    [],
  );
});
