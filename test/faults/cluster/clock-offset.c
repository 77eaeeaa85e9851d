/*
 * An LD_AUDIT library that adds an offset to the wall clock of a process. Monotonic clocks are unaffected.
 *
 * LD_PRELOAD, and so libfaketime, does not reach SQLite: the database process loads the engine with RTLD_DEEPBIND,
 * which binds it directly to the C library. The dynamic linker reports those bindings to an audit library too.
 *
 * FAULT_CLOCK_FILE names a file that holds the offset in seconds, as a 32-bit integer. The file is mapped, so a write
 * to it takes effect at once.
 *
 * clock_gettime() is not replaced. Programs derive the deadlines of timed waits from it, and the kernel would compare
 * those with the real clock. V8 and SQLite read the wall clock with gettimeofday(), and OpenSSL with time().
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <link.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile int32_t *offset;

static int offset_gettimeofday(struct timeval *now, void *zone) {
  int result = gettimeofday(now, zone);
  if (result == 0) now->tv_sec += *offset;
  return result;
}

static time_t offset_time(time_t *copy) {
  time_t now = time(NULL) + *offset;
  if (copy != NULL) *copy = now;
  return now;
}

/* Returning 0 makes the dynamic linker ignore this library. */
unsigned int la_version(unsigned int version) {
  const char *path = getenv("FAULT_CLOCK_FILE");
  int file = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return 0;
  offset = mmap(NULL, sizeof *offset, PROT_READ, MAP_SHARED, file, 0);
  close(file);
  if (offset == MAP_FAILED) return 0;
  return version < LAV_CURRENT ? version : LAV_CURRENT;
}

unsigned int la_objopen(struct link_map *map, Lmid_t list, uintptr_t *cookie) {
  return LA_FLG_BINDFROM | LA_FLG_BINDTO;
}

uintptr_t la_symbind64(Elf64_Sym *symbol, unsigned int index, uintptr_t *from, uintptr_t *to,
                       unsigned int *flags, const char *name) {
  if (strcmp(name, "gettimeofday") == 0) return (uintptr_t)offset_gettimeofday;
  if (strcmp(name, "time") == 0) return (uintptr_t)offset_time;
  return symbol->st_value;
}
