# Builds libdqlite.so.0 from a patched source tree, without autotools. Run it in the root of that tree:
#
#   make -f microcluster/Makefile
#
# It needs a C compiler and the headers of libuv, liblz4 and SQLite.

SOURCES := $(filter-out src/raft/fixture.c,$(wildcard src/*.c src/*/*.c microcluster/*.c))

# What upstream's configure script selects on Linux, without its backtraces. -g1 keeps the line numbers for ours.
# c2x is C23, under the name that Debian 12's compiler accepts too.
FLAGS := -std=c2x -O2 -g1 -fdebug-prefix-map="$(CURDIR)"=. -fPIC -pthread -fvisibility=hidden -fno-strict-aliasing \
	-fstack-protector-strong -fstack-clash-protection -fdata-sections -ffunction-sections \
	-D_GNU_SOURCE -D_FILE_OFFSET_BITS=64 -DRAFT_API= -DHAVE_LINUX_AIO_ABI_H=1 \
	-DLZ4_AVAILABLE -DLZ4_ENABLED -include microcluster/additions.h

# The loader looks for the three libraries beside this one first.
libdqlite.so.0: $(SOURCES:.c=.o)
	$(CC) -shared -pthread -o $@ $^ -Wl,-soname,$@ -Wl,-rpath,'$$ORIGIN' \
		-Wl,--enable-new-dtags,--gc-sections,--no-undefined,-z,relro,-z,now,-z,nodelete $(LDFLAGS) -luv -llz4 -lsqlite3

# Needs only SQLite's header, so it can run while SQLite compiles.
.PHONY: objects
objects: $(SOURCES:.c=.o)

%.o: %.c
	$(CC) $(FLAGS) $(CFLAGS) -c -o $@ $<
