/** The cluster's virtual address (protocol.md, "Virtual address"). */
import { Socket } from 'node:net';
import { Injectable } from '@nestjs/common';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { ClusterAddress } from '../../operations/virtual-address/cluster-address.js';
import { ownMacs } from '../../protocol/member-address.js';
import { parseForm, parseValue } from '../../protocol/parse-body.js';
import { withoutMapping } from '../../protocol/trusted-proxies.js';
import {
  ADDRESS_CHECK_PATH,
  ADDRESS_REFRESH_PATH,
  addressCheckSchema,
  clusterVirtualAddressSchema,
  VIRTUAL_ADDRESS_PATH,
  virtualAddressRequestSchema,
  type AddressCheck,
  type ClusterVirtualAddress,
} from '../../protocol/virtual-address.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { parseVirtualIp } from '../../settings/virtual-address-settings.js';

@Injectable()
export class VirtualAddressEndpoints {
  constructor(
    private readonly address: ClusterAddress,
    private readonly effective: EffectiveVirtualAddress,
  ) {}

  @CoreRoute('GET', VIRTUAL_ADDRESS_PATH, {
    scope: 'status',
    doc: { summary: "Show the cluster's virtual address", reply: clusterVirtualAddressSchema },
  })
  async show({ signal }: CoreRequest): Promise<ClusterVirtualAddress> {
    return { address: (await this.address.read(signal)) ?? null };
  }

  @CoreRoute('PUT', VIRTUAL_ADDRESS_PATH, {
    scope: 'members',
    audit: 'virtual-address.set',
    doc: {
      summary: "Set the cluster's virtual address",
      body: virtualAddressRequestSchema,
      reply: clusterVirtualAddressSchema,
    },
  })
  async set(request: CoreRequest): Promise<ClusterVirtualAddress> {
    const { address: text } = parseForm(virtualAddressRequestSchema, request.body, 'request');
    request.audit({ target: text });
    const address = await this.address.check(text, request.source, request.signal);
    await this.change(request, address);
    return { address };
  }

  @CoreRoute('DELETE', VIRTUAL_ADDRESS_PATH, {
    scope: 'members',
    audit: 'virtual-address.clear',
    doc: { summary: "Clear the cluster's virtual address" },
  })
  clear(request: CoreRequest): Promise<void> {
    request.audit({ target: this.effective.ofCluster ?? '' });
    return this.change(request, undefined);
  }

  @CoreRoute('POST', ADDRESS_CHECK_PATH, {
    allowedBeforeInit: true,
    audit: false,
    doc: {
      summary: 'Report whether this machine could hold a virtual address',
      body: virtualAddressRequestSchema,
      reply: addressCheckSchema,
    },
  })
  async check({ body }: CoreRequest): Promise<AddressCheck> {
    const { address } = parseValue(virtualAddressRequestSchema, body, 'request');
    return { objection: await this.address.objectionTo(parseVirtualIp(address)), macs: ownMacs() };
  }

  @CoreRoute('POST', ADDRESS_REFRESH_PATH, {
    audit: false,
    doc: { summary: "Read the cluster's virtual address again" },
  })
  refresh(): Promise<void> {
    return this.address.refresh();
  }

  private async change(
    { socket, afterReply }: CoreRequest,
    address: string | undefined,
  ): Promise<void> {
    const localIp = socket instanceof Socket ? withoutMapping(socket.localAddress ?? '') : '';
    const isAtOldAddress = localIp === this.effective.ofCluster;
    await this.address.write(address);
    // Respond first if the client is connected to the address that keepalived is about to remove.
    if (isAtOldAddress) afterReply(() => this.address.announce());
    else await this.address.announce();
  }
}
