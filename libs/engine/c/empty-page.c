/* Large enough for every page size. Never written. */
static char empty_page[65536];

/* Initializes the slots of pages that are beyond the database file. The WAL need not have a frame for each. */
void microcluster_init_pages(void **pages, size_t from, size_t to)
{
	for (size_t i = from; i < to; i++) {
		pages[i] = empty_page;
	}
}
