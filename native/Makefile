# The native programs: the client (client/), the runner (runner/), the remote filesystem (fs/) and the
# launcher of Node.js (launcher/), with their shared code (common/).
# They need only a C11 compiler and libc (glibc or musl).
#
#   make -C native                  the programs, in build/native
#   make -C native STATIC=          linked with this machine's shared C library
#   make -C native MUSL=            the client with the same C library as the others
#   make -C native SAN=1            the same with AddressSanitizer and UBSan, in build/native/san
#   make -C native DSH_WERROR=1     warnings are errors, as in continuous integration
#   make -C native fuzz             build/native/fuzz-frames, always with both sanitizers
#
# `npm run test:native` tests the programs with sanitizers and under valgrind.

CC ?= cc
BUILD ?= ../build/native
VERSION := $(shell sed -n 's/^ *"version": "\(.*\)",$$/\1/p' ../package.json)
SANITIZE := -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer

# The user's flags come last, so they can override any of these.
CFLAGS ?= -g
WARNINGS := -Wall -Wextra -Wshadow -Wconversion $(if $(filter 1,$(DSH_WERROR)),-Werror)
OPTIONS := -O2 -std=c11 -pthread -iquote common -D_GNU_SOURCE -D_FILE_OFFSET_BITS=64 -DDSH_VERSION='"$(VERSION)"' $(WARNINGS)

# _FORTIFY_SOURCE needs optimization, and a level that the compiler or the user has chosen stays.
MACROS := $(shell $(CC) -O2 $(CPPFLAGS) $(CFLAGS) -dM -E -x c /dev/null | grep -owE '_FORTIFY_SOURCE|__OPTIMIZE__')
FORTIFY := $(if $(filter-out __OPTIMIZE__,$(MACROS)),,$(if $(MACROS),-D_FORTIFY_SOURCE=2))
HARDENING = -fstack-protector-strong $(FORTIFY)
RELRO := -Wl,-z,relro,-z,now

# Without a dynamic linker, a start takes 0.2 ms less (2 x AMD EPYC, glibc 2.36, 2026-11-25). STATIC is
# empty if libc has no static version.
STATIC ?= $(shell echo 'int main(void) { return 0; }' | \
	$(CC) -fPIE -static-pie -x c -o /dev/null - 2>/dev/null && echo -static-pie)

OUTPUT := $(BUILD)
ifeq ($(SAN),1)
OUTPUT := $(BUILD)/san
override CFLAGS += $(SANITIZE)
override LDFLAGS += $(SANITIZE)
# AddressSanitizer does not see into the fortified functions.
FORTIFY :=
else ifneq ($(STATIC),)
OPTIONS += -fPIE
LINKING := $(STATIC)

# The client starts for each command, and as `sh` for each line of a recipe. glibc needs 0.7 ms of the 1.5 ms
# before main, musl 0.1 ms (a virtual machine with shadow page tables, 2026-12-22). So the client gets musl if it
# is installed for this kind of machine; Debian has it in musl-tools. MUSL is the folder of its libraries.
MUSL ?= $(shell sed -n 's|.* "\(.*\)/musl-gcc.specs".*|\1|p' "$$(command -v musl-gcc)" /dev/null 2>/dev/null)
# Kernel headers, which musl lacks, come last.
WITH_MUSL := -specs=$(MUSL)/musl-gcc.specs -idirafter /usr/include -idirafter /usr/include/$(shell $(CC) -dumpmachine)
# The specs know no -static-pie. Threads get as much stack as with glibc.
MUSL_START := -static -nostartfiles -Wl,-pie,--no-dynamic-linker,-z,text,-z,stack-size=8388608 $(MUSL)/rcrt1.o $(MUSL)/crti.o $(MUSL)/crtn.o
HAS_MUSL := $(if $(MUSL),$(shell echo 'int main(void) { return 0; }' | \
	$(CC) $(WITH_MUSL) -fPIE -x c -o /dev/null - -x none $(MUSL_START) 2>/dev/null && echo yes))
endif

COMMON := $(wildcard common/*.c)
CLIENT := $(filter-out client/musl/%,$(wildcard client/*.c client/*/*.c)) $(COMMON)
RUNNER := $(wildcard runner/*.c) $(COMMON)
FUZZED := runner/command.c $(COMMON)
FILES := $(wildcard fs/*.c fs/*/*.c) $(COMMON)
LAUNCHER := launcher/main.c common/installation.c common/complain.c common/memory.c
PROGRAMS := $(OUTPUT)/dsh $(OUTPUT)/dshexec-serve $(OUTPUT)/dsh-files $(OUTPUT)/dsh-node

all: $(PROGRAMS) $(OUTPUT)/sh

ifeq ($(HAS_MUSL),yes)
$(OUTPUT)/dsh: $(CLIENT:%.c=$(OUTPUT)/musl/%.o) $(OUTPUT)/musl/client/musl/hardening.o
$(OUTPUT)/dsh: LINKING := $(WITH_MUSL) $(MUSL_START)
$(OUTPUT)/musl/%.o: OPTIONS += $(WITH_MUSL) -include client/musl/fortify.h
else
$(OUTPUT)/dsh: $(CLIENT:%.c=$(OUTPUT)/%.o)
endif
$(OUTPUT)/dshexec-serve: $(RUNNER:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/dsh-files: $(FILES:%.c=$(OUTPUT)/%.o)
$(OUTPUT)/dsh-node: $(LAUNCHER:%.c=$(OUTPUT)/%.o)

$(PROGRAMS):
	$(CC) -pthread $(LINKING) $(RELRO) $(LDFLAGS) -o $@ $^

# The recipe shell is the client under another name (client/recipe.h).
$(OUTPUT)/sh: $(OUTPUT)/dsh
	ln -f $< $@

$(OUTPUT)/fs/%.o: OPTIONS += -iquote fs
$(OUTPUT)/client/%.o $(OUTPUT)/musl/client/%.o: OPTIONS += -iquote client

define COMPILE
	@mkdir -p $(@D)
	$(CC) $(OPTIONS) $(HARDENING) $(CPPFLAGS) $(CFLAGS) -MMD -MP -c -o $@ $<
endef

$(OUTPUT)/%.o: %.c Makefile
	$(COMPILE)

$(OUTPUT)/musl/%.o: %.c Makefile
	$(COMPILE)

# They have the version.
$(OUTPUT)/client/options/options.o $(OUTPUT)/musl/client/options/options.o $(OUTPUT)/runner/main.o: ../package.json

# Builds them next to the normal programs, so that tests need no second folder.
sanitized:
	@$(MAKE) --no-print-directory SAN=1 all

fuzz: $(BUILD)/fuzz-frames

$(BUILD)/fuzz-frames: fuzz-frames.c $(FUZZED) $(wildcard common/*.h runner/*.h) Makefile
	@mkdir -p $(@D)
	$(CC) $(OPTIONS) -iquote runner $(CFLAGS) $(SANITIZE) -o $@ fuzz-frames.c $(FUZZED)

clean:
	rm -rf $(BUILD)

.PHONY: all sanitized fuzz clean
-include $(wildcard $(OUTPUT)/*/*.d $(OUTPUT)/*/*/*.d $(OUTPUT)/*/*/*/*.d)
