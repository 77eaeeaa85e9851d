/* Declares what the patches call. The Makefile includes this file in every translation unit. */
#include "staging.h"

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

/* additions.c */
struct leader;

bool microcluster_has_disconnected(struct leader *leader);
void microcluster_watch_statement(struct leader *leader);
int microcluster_is_harmless_pragma(const char *name, const char *value);
