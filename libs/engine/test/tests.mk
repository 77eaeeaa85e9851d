# Builds the test programs without autotools. build.fixture.ts runs it in the root of a patched source tree.

# For FLAGS, SOURCES and the rule for objects.
include microcluster/Makefile
# Upstream's lists of source files, extracted from Makefile.am.
include upstream-sources.mk

UPSTREAM_PROGRAMS := unit-test integration-test raft-core-unit-test raft-core-integration-test \
	raft-core-fuzzy-test raft-uv-unit-test raft-uv-integration-test

FLAGS += -I. -DMUNIT_TEST_NAME_LEN=60 -DMICROCLUSTER_ASSERTIONS
LINK = $(CC) -pthread $(CFLAGS) -o $@ $^ $(LDFLAGS) -luv -llz4 -lsqlite3 -ldl

# A diff of a report can change a header.
FLAGS += -MMD
-include $(wildcard src/*.d src/*/*.d test/*/*.d test/raft/*/*.d)

objects = $(sort $(patsubst %.c,%.o,$1))

# It calls an inline function that has no external definition.
src/fsm.o: override CFLAGS += -O1
# It uses ATOMIC_VAR_INIT, which C23 has removed.
test/lib/munit.o: override CFLAGS += -std=c11
# Its getaddrinfo() must replace the one that libuv calls.
test/raft/lib/addrinfo.o: override CFLAGS += -fvisibility=default

node-host: node-host.o $(call objects,$(SOURCES))
	$(LINK)

# One archive serves all of upstream's programs, so that each file is compiled once.
libtest.a: $(call objects,$(SOURCES) $(libraft_la_SOURCES) $(libtest_la_SOURCES))
	rm -f $@ && $(AR) qcs $@ $^

raft-core-fuzzy-test: with-flow-control.o

# Our tests of patches, with upstream's runner and fixtures.
patch-test: barriers.o change-after-commit.o partial-requests.o test/raft/integration/main_uv.o libtest.a
	$(LINK)

.SECONDEXPANSION:
$(UPSTREAM_PROGRAMS): $$(call objects,$$(filter test/%,$$($$(subst -,_,$$@)_SOURCES))) libtest.a
	$(LINK)
