/** The wire formats of the cluster's virtual address (protocol.md, "Virtual address"). */
import { z } from 'zod';
import { onlyFields, text } from './credentials.js';

export const VIRTUAL_ADDRESS_PATH = '/core/1.0/virtual-address';
export const ADDRESS_CHECK_PATH = '/core/internal/virtual-address/check';
export const ADDRESS_REFRESH_PATH = '/core/internal/virtual-address/refresh';

export const virtualAddressRequestSchema = onlyFields({
  address: text.trim().max(100, 'must have at most 100 characters'),
});

export const clusterVirtualAddressSchema = z.object({
  /** `null` if the cluster has none. A machine may still have its own. */
  address: z.string().nullable(),
});
export type ClusterVirtualAddress = z.output<typeof clusterVirtualAddressSchema>;

export const addressCheckSchema = z.object({
  /** Why the member could not hold the address. */
  objection: z.string().nullable(),
  /** The MAC addresses of the member's machine. */
  macs: z.array(z.string()),
});
export type AddressCheck = z.output<typeof addressCheckSchema>;
