/*
 * Included by SQLite's btree.c. A commit to the WAL writes every page that the transaction has changed, even if it has
 * freed the page afterwards. The content of a leaf of the freelist is never read, so these functions drop the changes.
 */

static void microcluster_drop_changes(Pager *pager, Pgno number)
{
	/* A page that has extended the database must be written, because libdqlite's files cannot have holes. */
	DbPage *page = number > 1 && number <= pager->dbOrigSize ? sqlite3PagerLookup(pager, number) : NULL;
	if (page == NULL) {
		return;
	}
	if ((page->flags & PGHDR_DIRTY) != 0 && sqlite3PagerPageRefcount(page) == 1) {
		sqlite3PcacheDrop(page);
	} else {
		sqlite3PagerUnref(page);
	}
}

/* Call it when only a commit or a complete rollback can follow. */
static void microcluster_skip_free_pages(BtShared *bt)
{
	if (!pagerUseWal(bt->pPager) || bt->autoVacuum || (bt->btsFlags & BTS_SECURE_DELETE) != 0) {
		return;
	}
	/* SQLite adds pages to the first trunk, so the trunks that this transaction has changed come first. */
	Pgno next = get4byte(&bt->pPage1->aData[32]);
	for (Pgno visited = 0; next != 0 && visited < bt->nPage; visited++) {
		DbPage *trunk = sqlite3PagerLookup(bt->pPager, next);
		next = 0;
		if (trunk != NULL && (trunk->flags & PGHDR_DIRTY) != 0) {
			const u8 *data = sqlite3PagerGetData(trunk);
			u32 leaves = MIN(get4byte(&data[4]), bt->usableSize / 4 - 2);
			for (u32 i = 0; i < leaves; i++) {
				microcluster_drop_changes(bt->pPager, get4byte(&data[8 + 4 * i]));
			}
			next = get4byte(data);
		}
		sqlite3PagerUnref(trunk);
	}
}
