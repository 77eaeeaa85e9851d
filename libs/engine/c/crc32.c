/* The checksum of Raft's files, computed eight bytes at a time ("slicing-by-8"). libdqlite does one at a time. */
#include <stdint.h>

#define POLYNOMIAL 0x04c11db7u
#define SLICES 8

/* tables[n][b] is the checksum of the byte b followed by n zero bytes. */
static uint32_t tables[SLICES][256];

__attribute__((constructor)) static void fill_tables(void)
{
	for (uint32_t byte = 0; byte < 256; byte++) {
		uint32_t crc = byte << 24;
		for (int slice = 0; slice < SLICES; slice++) {
			for (int bit = 0; bit < 8; bit++) {
				crc = (crc << 1) ^ (crc >> 31 ? POLYNOMIAL : 0);
			}
			tables[slice][byte] = crc;
		}
	}
}

/* Adds `words` groups of eight bytes to `crc`. */
unsigned microcluster_crc32_words(unsigned crc, const unsigned char *bytes, unsigned long words)
{
	for (; words > 0; words--, bytes += SLICES) {
		crc = tables[7][bytes[0] ^ (crc >> 24)] ^ tables[6][bytes[1] ^ ((crc >> 16) & 255)] ^
		      tables[5][bytes[2] ^ ((crc >> 8) & 255)] ^ tables[4][bytes[3] ^ (crc & 255)] ^
		      tables[3][bytes[4]] ^ tables[2][bytes[5]] ^ tables[1][bytes[6]] ^ tables[0][bytes[7]];
	}
	return crc;
}
