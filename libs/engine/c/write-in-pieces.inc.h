/*
 * Writes a batch that is larger than a segment through a buffer of a segment's size, instead of a copy. Such a
 * batch has a segment of its own. It counts as written after its last piece, and a crash before that leaves a torn
 * batch, as a single write would. Included by uv_append.c. Runs on the loop thread.
 */

static int uvAliveSegmentWrite(struct uvAliveSegment *s);

/* Fills the buffer with the next bytes of the entries. Its size is a multiple of the block size. */
static void fill_piece(struct uvAliveSegment *s)
{
	struct uvSegmentBuffer *b = &s->pending;
	while (s->unwritten.count > 0 && b->n < b->arena.len) {
		const struct raft_buffer *data = &s->unwritten.entries->buf;
		size_t left = data->len - s->unwritten.offset, room = b->arena.len - b->n;
		size_t bytes = left < room ? left : room;
		memcpy(b->arena.base + b->n, (char *)data->base + s->unwritten.offset, bytes);
		b->n += bytes;
		s->unwritten.offset += bytes;
		if (bytes == left) {
			s->unwritten.entries++;
			s->unwritten.count--;
			s->unwritten.offset = 0;
		}
	}
}

/* Like uvSegmentBufferAppend(), but it encodes only the first piece of a large batch. */
static int microcluster_encode_batch(struct uvAliveSegment *s, const struct raft_entry *entries, unsigned count)
{
	struct uvSegmentBuffer *b = &s->pending;
	if (s->uv->storage == NULL || s->size <= s->uv->segment_size) {
		return uvSegmentBufferAppend(b, entries, count);
	}
	size_t header_bytes = uvSizeofBatchHeader(count), data_start = b->n + 2 * sizeof(uint32_t) + header_bytes;
	size_t bytes = (data_start / b->block_size + 1) * b->block_size + s->uv->segment_size;
	char *buffer = raft_aligned_alloc(b->block_size, bytes);
	if (buffer == NULL) {
		return RAFT_NOMEM;
	}
	memcpy(memset(buffer, 0, data_start), b->arena.base, b->n);
	uvEncodeBatchHeader(entries, count, buffer + data_start - header_bytes);
	unsigned data_checksum = 0;
	for (unsigned i = 0; i < count; i++) {
		data_checksum = byteCrc32(entries[i].buf.base, entries[i].buf.len, data_checksum);
	}
	void *cursor = buffer + b->n;
	bytePut32(&cursor, byteCrc32(buffer + data_start - header_bytes, header_bytes, 0));
	bytePut32(&cursor, data_checksum);

	uvSegmentBufferClose(b);
	b->arena = (uv_buf_t){ .base = buffer, .len = bytes };
	b->n = data_start;
	s->unwritten = (struct microcluster_unwritten){ .entries = entries, .count = count };
	fill_piece(s);
	return 0;
}

/* Called when a write has ended. Returns whether the batch's next piece is being written. Updates `status` otherwise. */
static bool microcluster_write_next_piece(struct uvAliveSegment *s, int *status)
{
	if (*status != 0 || s->unwritten.count == 0) {
		return false;
	}
	s->next_block += (unsigned)(s->pending.n / s->uv->block_size);
	s->pending.n = 0;
	fill_piece(s);
	*status = uvAliveSegmentWrite(s);
	return *status == 0;
}
