/* SQLite never reads the content of a leaf of its freelist, so a snapshot need not store it. */
#include "../src/lib/byte.h"
#include "../src/raft.h"

/* Offsets in the first page, and in a trunk of the freelist. */
enum { FIRST_TRUNK = 32, LEAF_COUNT = 4, LEAVES = 8 };

/* Points the buffers of the leaves at zeros. The pages themselves do not change. The list may be damaged. */
void microcluster_blank_free_pages(struct raft_buffer *pages, size_t count)
{
	uint32_t next = count > 0 ? ByteGetBe32((uint8_t *)pages[0].base + FIRST_TRUNK) : 0;
	for (size_t visited = 0; next > 1 && next <= count && visited < count; visited++) {
		const uint8_t *trunk = pages[next - 1].base;
		uint32_t leaves = ByteGetBe32(trunk + LEAF_COUNT);
		if (leaves > (pages[0].len - LEAVES) / 4) {
			return;
		}
		for (uint32_t i = 0; i < leaves; i++, visited++) {
			uint32_t leaf = ByteGetBe32(trunk + LEAVES + 4 * i);
			if (leaf > 1 && leaf <= count) {
				microcluster_init_pages(&pages[leaf - 1].base, 0, 1);
			}
		}
		next = ByteGetBe32(trunk);
	}
}
