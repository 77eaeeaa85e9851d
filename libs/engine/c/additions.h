/* Declares what the patches call. The Makefile includes this file in every translation unit. */
#include <limits.h>
#include <stdint.h>

#include "admission.h"
#include "staging.h"
#include "storage.h"
#include "replication.h"
#include "wal-limit.h"

#define MICROCLUSTER_EXPORT __attribute__((visibility("default")))

/* Only the test builds evaluate it, because a wrong assertion would crash a leader. It must have no side effect. */
#ifdef MICROCLUSTER_ASSERTIONS
#include <assert.h>
#define microcluster_assert(condition) assert(condition)
#else
#define microcluster_assert(condition) ((void)sizeof(condition))
#endif

struct conn;
struct cursor;
struct gateway;
struct leader;
struct raft;
struct uv_loop_s;
struct uv_work_s;

/* crc32.c */
unsigned microcluster_crc32_words(unsigned crc, const unsigned char *bytes, unsigned long words);

/* loop-thread.c */
int microcluster_run_loop(struct uv_loop_s *loop);
int microcluster_queue_work(int is_writer,
			    struct uv_loop_s *loop,
			    struct uv_work_s *work,
			    void (*run)(struct uv_work_s *),
			    void (*done)(struct uv_work_s *, int));

/* empty-page.c */
void microcluster_init_pages(void **pages, size_t from, size_t to);

/* interrupt.c. The interval is in SQLite instructions, and takes a few milliseconds. */
#define MICROCLUSTER_WATCH_INTERVAL 100000
int microcluster_interrupt_if_abandoned(void *leader);
void microcluster_attach_client(struct conn *c);
bool microcluster_has_disconnected(struct leader *leader);
void microcluster_watch_statement(struct leader *leader);

/* local-file.inc.h. The client recognizes the error code. */
#define MICROCLUSTER_IOERR_ABORTED (SQLITE_IOERR | (200 << 8))
bool microcluster_has_local_read_failed(struct sqlite3 *conn);
struct sqlite3 *microcluster_open_local_file(const char *vfs_name, const char *name);

/* local-requests.c. The marker is "mc-local" in ASCII. */
#define MICROCLUSTER_LOCAL_MARKER 0x6c61636f6c2d636dULL
bool microcluster_open_local(struct gateway *g, const char *name);
void microcluster_request_position(struct gateway *g, struct cursor *rest);
uint16_t microcluster_append_position(struct conn *c);

/* own-rowid.c */
int microcluster_track_rowid(struct leader *leader);
void microcluster_before_exec(struct leader *leader);
void microcluster_after_exec(struct leader *leader);
int64_t microcluster_reported_rowid(struct leader *leader);

/* pragmas.c */
bool microcluster_is_harmless_pragma(const char *name, const char *value);
bool microcluster_endangers_process(int action, const char *third, const char *fourth);

/* read-only.inc.h */
void microcluster_set_read_only(struct sqlite3 *conn, bool is_read_only);

/* slow-reads.c */
void microcluster_begin_work(bool is_limited);
void microcluster_take_turn(void);
void microcluster_end_work(void);

/* term-of-only-voter.c */
int microcluster_begin_term(struct raft *r);

/* unread-result.c */
void microcluster_disconnect_if_blocking(struct conn *c);

/* waiting-index.c */
void microcluster_update_waiting_index(struct raft *r);
