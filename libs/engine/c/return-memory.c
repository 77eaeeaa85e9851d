/* Pages are small allocations, which the allocator would keep for the life of the process, and for one thread only. */
#include <malloc.h>

/* Fewer pages are soon reused. */
#define MIN_RETURNED_PAGES 4096

/* Returns all free memory to the kernel. Runs on any thread. */
void microcluster_return_memory(void)
{
#ifdef __GLIBC__
	malloc_trim(0);
#endif
}

/* Call it after `count` pages have been freed. */
void microcluster_return_pages(size_t count)
{
	if (count >= MIN_RETURNED_PAGES) {
		microcluster_return_memory();
	}
}
