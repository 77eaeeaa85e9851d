/** The address at which clients reach the cluster, whichever member holds it. */
import type { ClusterVirtualAddress, OverviewVirtualAddress } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import { Network } from 'lucide-preact';
import type { JSX } from 'preact';
import { request } from '../../api/client.js';
import { useOverview } from '../../api/overview.js';
import { useResource } from '../../api/resource.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Details } from '../../components/details.js';
import { Field, TextInput } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { microctl } from '../../format.js';
import { isPageAt } from '../../shell/router.js';

const PATH = 'core/1.0/virtual-address';

export function VirtualAddress(): JSX.Element {
  const setting = useResource<ClusterVirtualAddress>(PATH, { everyMs: 15_000 });
  const inUse = useOverview().data?.virtual_addresses ?? [];
  const current = setting.data?.address ?? undefined;
  const actions = (
    <>
      {current !== undefined && (
        <ActionButton
          small
          scope="members"
          label="Clear the virtual address"
          dialog={<ClearDialog current={current} />}
        >
          Clear
        </ActionButton>
      )}
      <ActionButton small icon={Network} scope="members" dialog={<SetDialog current={current} />}>
        Set virtual address
      </ActionButton>
    </>
  );
  return (
    <Panel
      title="Virtual address"
      description="One member holds this address, and another takes it over after a failure."
      actions={actions}
    >
      <Loaded resource={setting}>{() => <Addresses current={current} inUse={inUse} />}</Loaded>
    </Panel>
  );
}

interface SettingProps {
  /** The address that is set for the cluster. */
  readonly current: string | undefined;
}

function Addresses({
  current,
  inUse,
}: SettingProps & { readonly inUse: readonly OverviewVirtualAddress[] }): JSX.Element {
  const addresses = new Set([
    ...(current === undefined ? [] : [current]),
    ...inUse.map(({ address }) => address),
  ]);
  if (addresses.size === 0) {
    return (
      <Empty icon={Network} title="No virtual address">
        Set one to give clients a single address.
      </Empty>
    );
  }
  const describe = (address: string): string => {
    const holders = inUse.find((it) => it.address === address)?.holders.join(' and ');
    const source = address === current ? '' : ", from the machines' own settings";
    return `Held by ${holders || 'no member'}${source}`;
  };
  return (
    <div class="padded">
      <Details items={[...addresses].map((address) => [address, describe(address)])} />
    </div>
  );
}

function SetDialog({ current }: SettingProps): JSX.Element {
  const text = useSignal('');
  const address = text.value.trim();
  return (
    <ActionDialog
      title="Set the virtual address"
      confirm="Set address"
      command={microctl('virtual-address', 'set', address || 'ADDRESS')}
      fieldNames={['address']}
      run={async () => {
        await request('PUT', PATH, { body: { address } });
        return `Set the virtual address to ${address}.`;
      }}
    >
      <Field
        label="Address"
        name="address"
        hint="An unused IP address in the members' network, outside the range of its DHCP server."
      >
        <TextInput required spellcheck={false} entered={text} />
      </Field>
      {current !== undefined && <LossWarning current={current} />}
      <Field
        label="No other device uses this address"
        hint="Otherwise, both that device and the cluster become unreachable at times."
      >
        <input type="checkbox" required />
      </Field>
    </ActionDialog>
  );
}

function ClearDialog({ current }: { readonly current: string }): JSX.Element {
  return (
    <ActionDialog
      title="Clear the virtual address"
      confirm="Clear address"
      danger
      command={microctl('virtual-address', 'clear')}
      run={async () => {
        await request('DELETE', PATH);
        return 'Cleared the virtual address.';
      }}
    >
      <LossWarning current={current} />
    </ActionDialog>
  );
}

function LossWarning({ current }: { readonly current: string }): JSX.Element {
  return (
    <Notice tone="warning">
      Clients will no longer reach the cluster at {current}.
      {isPageAt(current) && ' That includes this page, so continue on a member afterwards.'}
    </Notice>
  );
}
