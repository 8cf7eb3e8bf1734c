# Builds the native programs: the client (client/), the runner (runner/), the remote filesystem (fs/, broker/), the
# transport (transport/), the Node.js launcher (launcher/) and the build hook (hook/), with their shared
# code (common/, recipe/). They need gcc 10 or clang 14, glibc 2.28 or musl, and the headers of Linux 4.18.
#
#   make -C native                  build the programs in build/native
#   make -C native STATIC=          link dynamically against the system's C library
#   make -C native CFLAGS=-g        add debug information, after `make -C native clean`
#   make -C native SAN=1            build with AddressSanitizer and UBSan, in build/native/san
#   make -C native DSH_WERROR=1     treat warnings as errors, as CI does
#   make -C native fuzz-frames      build one of the FUZZ_TARGETS, in build/native/san; `npm run fuzz`
#                                   adds LIBFUZZER=1 CC=clang, and builds it in build/native/libfuzzer
#
# `npm run test:all` tests the programs with sanitizers and under valgrind.

CC ?= cc
BUILD ?= ../build/native
VERSION := $(shell sed -n 's/^ *"version": "\(.*\)",$$/\1/p' ../package.json)
SANITIZE := -g -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer

# The user's flags come last, so they can override any of these.
WARNINGS := -Wall -Wextra -Wshadow -Wconversion $(if $(filter 1,$(DSH_WERROR)),-Werror)
OPTIONS := -O2 -std=c11 -pthread -iquote common -D_GNU_SOURCE -D_FILE_OFFSET_BITS=64 -DDSH_VERSION='"$(VERSION)"' $(WARNINGS)

# _FORTIFY_SOURCE needs optimization. A level that the compiler or the user has set is left
# unchanged.
MACROS := $(shell $(CC) -O2 $(CPPFLAGS) $(CFLAGS) -dM -E -x c /dev/null | grep -owE '_FORTIFY_SOURCE|__OPTIMIZE__')
FORTIFY := $(if $(filter-out __OPTIMIZE__,$(MACROS)),,$(if $(MACROS),-D_FORTIFY_SOURCE=2))
HARDENING = -fstack-protector-strong $(FORTIFY)
RELRO := -Wl,-z,relro,-z,now

# Expands to `yes` if a program links with the given flags and does not crash. conda's gcc, for one, adds a run
# path, on which a static PIE crashes at startup. A cross-compiled program fails to start instead, with status 126.
can_link = $(shell exec 2>/dev/null; ulimit -c 0; probe=$$(mktemp); echo 'int main(void) { return 0; }' | \
	$(CC) -fPIE -x c -o "$$probe" - -x none $(1) && { "$$probe"; [ $$? -lt 128 ]; } && echo yes; rm -f "$$probe")

# Static linking saves 0.2 ms per start (2 x AMD EPYC, glibc 2.36, 2026-11-25). STATIC holds the
# linker flag, and is empty if there is no usable static libc.
ifeq ($(origin STATIC),undefined)
STATIC := $(if $(call can_link,-static-pie),-static-pie)
endif

OUTPUT := $(BUILD)
ifeq ($(SAN),1)
OUTPUT := $(BUILD)/$(if $(LIBFUZZER),libfuzzer,san)
SANITIZE += $(if $(LIBFUZZER),-fsanitize=fuzzer)
override CFLAGS += $(SANITIZE)
override LDFLAGS += $(SANITIZE)
# AddressSanitizer cannot check the fortified functions.
FORTIFY :=
else ifneq ($(STATIC),)
OPTIONS += -fPIE
LINKING := $(STATIC)
endif

COMMON := $(wildcard common/*.c)
CLIENT := $(wildcard client/*.c client/*/*.c recipe/*.c) $(COMMON)
RUNNER := $(wildcard runner/*.c runner/*/*.c recipe/*.c) $(COMMON)
REMOTE_FS := $(wildcard fs/*.c fs/*/*.c fs/*/*/*.c broker/*.c broker/*/*.c) $(COMMON)
TRANSPORT := $(wildcard transport/*.c) $(COMMON)
COMBINED := combined/main.c $(filter-out %/main.c,$(sort $(RUNNER) $(REMOTE_FS) $(TRANSPORT)))
LAUNCHER := launcher/main.c common/installation.c common/diagnostic.c common/environment.c common/memory.c
HOOK := $(wildcard hook/*.c recipe/*.c) common/clock.c common/path-search.c
ADDON := addon/system-calls.c common/descriptors.c
FUZZ_TARGETS := fuzz-frames fuzz-requests fuzz-server
FUZZ_COMMON := $(if $(LIBFUZZER),,fuzz/replay.c) $(COMMON)
FUZZ_FRAMES := fuzz/frames.c runner/command/command.c runner/command/node-login.c $(FUZZ_COMMON)
FUZZ_REQUESTS := fuzz/requests.c fs/server/protocol/decoder.c $(wildcard fs/wire/*.c) $(FUZZ_COMMON)
FUZZ_SERVER := $(wildcard fuzz/server/*.c fs/wire/*.c fs/server/*/*.c) $(FUZZ_COMMON)
PROGRAMS := $(OUTPUT)/dsh $(OUTPUT)/dshexec-serve $(OUTPUT)/dsh-files $(OUTPUT)/dsh-transport $(OUTPUT)/dsh-node

all: $(PROGRAMS) $(OUTPUT)/dsh-runner $(OUTPUT)/dsh-hook.so $(OUTPUT)/dsh-addon.node

$(OUTPUT)/dsh: $(CLIENT:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/dshexec-serve: $(RUNNER:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/dsh-files: $(REMOTE_FS:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/dsh-transport: $(TRANSPORT:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/dsh-node: $(LAUNCHER:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/dsh-runner: $(COMBINED:%.c=$(OUTPUT)/%.o) $(addprefix $(OUTPUT)/,fs/renamed.o runner/renamed.o transport/renamed.o)
$(PROGRAMS): $(if $(filter 1,$(SAN)),$(OUTPUT)/sanitizer-log.o)
vpath sanitizer-log.c ../test/native

$(PROGRAMS) $(OUTPUT)/dsh-runner $(FUZZ_TARGETS:%=$(OUTPUT)/%):
	$(CC) -pthread $(LINKING) $(RELRO) $(LDFLAGS) -o $@ $^

# The hook and the addon use the C library of the program that loads them. So they link none, and do
# without the fortified and the 64-bit variants of functions. Before glibc 2.34, dlsym is in libdl.
LIBDL = $(filter /%,$(shell $(CC) -print-file-name=libdl.so.2))
$(OUTPUT)/dsh-hook.so: $(HOOK) $(wildcard hook/*.h recipe/*.h)
$(OUTPUT)/dsh-addon.node: $(ADDON) addon/node-api.h
$(OUTPUT)/dsh-addon.node: LIBDL :=
$(OUTPUT)/dsh-hook.so $(OUTPUT)/dsh-addon.node: $(wildcard common/*.h) Makefile
	@mkdir -p $(@D)
	$(CC) -O2 -g -std=c11 -iquote common -iquote . -D_GNU_SOURCE -U_FORTIFY_SOURCE $(WARNINGS) \
		-fstack-protector-strong -fPIC -fvisibility=hidden -shared -nostdlib $(RELRO) \
		-ffunction-sections -Wl,--gc-sections -o $@ $(filter %.c,$^) -lgcc -Wl,--no-as-needed $(LIBDL)

$(OUTPUT)/fs/%.o $(OUTPUT)/broker/%.o: OPTIONS += -iquote fs -iquote .
$(OUTPUT)/runner/%.o: OPTIONS += -iquote runner -iquote .
$(OUTPUT)/client/%.o: OPTIONS += -iquote client -iquote .

$(OUTPUT)/%.o: %.c Makefile
	@mkdir -p $(@D)
	$(CC) $(OPTIONS) $(HARDENING) $(CPPFLAGS) $(CFLAGS) -MMD -MP -c -o $@ $<

$(OUTPUT)/%/renamed.o: %/main.c Makefile
	@mkdir -p $(@D)
	$(CC) $(OPTIONS) -Dmain=$*_main $(HARDENING) $(CPPFLAGS) $(CFLAGS) -MMD -MP -c -o $@ $<

# These objects embed the version.
$(OUTPUT)/client/options/option-values.o $(OUTPUT)/runner/main.o $(OUTPUT)/runner/renamed.o: ../package.json

# Builds the sanitized programs in $(BUILD)/san, so that tests need only one build directory.
sanitized:
	@$(MAKE) --no-print-directory SAN=1 all

# The fuzz targets. Without libFuzzer, they only replay inputs (fuzz/replay.c).
$(FUZZ_TARGETS):
	@$(MAKE) --no-print-directory SAN=1 $(BUILD)/$(if $(LIBFUZZER),libfuzzer,san)/$@

$(OUTPUT)/fuzz-frames: $(FUZZ_FRAMES:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/fuzz-requests: $(FUZZ_REQUESTS:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/fuzz-server: $(FUZZ_SERVER:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/fuzz-server: LINKING := -Wl,--wrap=start_remote_shell,--wrap=_exit,--wrap=pwritev64v2,--wrap=setxattr
$(OUTPUT)/fuzz/%.o: OPTIONS += -iquote fuzz -iquote fs -iquote runner

# The tests of the transport's state machines.
SIMULATIONS := $(patsubst ../test/native/transport/%.c,$(OUTPUT)/%,$(wildcard ../test/native/transport/*.c))
simulations: $(SIMULATIONS)
sanitized-simulations:
	@$(MAKE) --no-print-directory SAN=1 simulations

$(SIMULATIONS): $(OUTPUT)/%: ../test/native/transport/%.c $(filter-out %/main.o,$(TRANSPORT:%.c=$(OUTPUT)/%.o))
	$(CC) $(OPTIONS) -iquote transport $(CFLAGS) $(LDFLAGS) -o $@ $^

# A file server that its test can stop in the middle of a request.
breakpoints: $(OUTPUT)/dsh-files-breakpoints
$(OUTPUT)/dsh-files-breakpoints: ../test/native/fs/server/breakpoints.c $(REMOTE_FS:%.c=$(OUTPUT)/%.o)
	$(CC) $(OPTIONS) $(CFLAGS) $(LINKING) $(LDFLAGS) -Wl,--wrap=statx -o $@ $^

# Prints one line for each program, for tools/ci/check-layers.mjs.
list-sources:
	@printf '%s\n' '$(CLIENT)' '$(HOOK)' '$(ADDON)' '$(LAUNCHER)' '$(TRANSPORT)' '$(RUNNER)' '$(REMOTE_FS)'
$(OUTPUT)/hook/%.o: OPTIONS += -iquote . -U_FILE_OFFSET_BITS

clean:
	rm -rf $(BUILD)

.PHONY: all sanitized $(FUZZ_TARGETS) simulations sanitized-simulations breakpoints list-sources clean
-include $(wildcard $(OUTPUT)/*/*.d $(OUTPUT)/*/*/*.d $(OUTPUT)/*/*/*/*.d)
