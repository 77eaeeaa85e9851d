/*
 * The free space that the disk must have before an entry of `bytes` is appended, so that `reserved` remains. It is 0 if
 * the entry fits into the current segment, which is preallocated. Included by uv_append.c.
 */
uint64_t microcluster_space_to_append(struct raft_io *io, uint64_t bytes, uint64_t reserved)
{
	struct uv *uv = io->impl;
	struct uvAliveSegment *last = uvGetLastAliveSegment(uv);
	if (last != NULL && !last->finalize && uvAliveSegmentHasEnoughSpareCapacity(last, bytes)) {
		return 0;
	}
	/*
	 * A new segment takes a preallocated file, which is then replaced. That counts for at most `reserved`, so that a
	 * small file system accepts small writes until the daemon rejects them.
	 */
	bool has_file = !queue_empty(&uv->prepare_pool) || uv->prepare_inflight != NULL;
	uint64_t segment = has_file && reserved < uv->segment_size ? reserved : uv->segment_size;
	return reserved + (bytes > segment ? bytes : segment);
}

/* The size of the entries that wait for their write. */
uint64_t microcluster_unwritten_bytes(struct uv *uv)
{
	uint64_t bytes = 0;
	queue *item;
	QUEUE_FOREACH(item, &uv->append_segments) {
		struct uvAliveSegment *segment = QUEUE_DATA(item, struct uvAliveSegment, queue);
		/* Unlike `written`, this includes the completed pieces of a large batch. */
		size_t stored = (size_t)segment->next_block * uv->block_size;
		bytes += segment->size > stored ? segment->size - stored : 0;
	}
	return bytes;
}
