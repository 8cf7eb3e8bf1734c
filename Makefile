# Builds, installs and packages dsh. All other tasks use npm; see CONTRIBUTING.md.
#
#   make                            install the npm packages and build dsh
#   make install                    install under /usr/local as root, and under ~/.local otherwise
#   make install PREFIX=DIR         install under DIR; DIR/bin must be in PATH
#   make uninstall                  remove an installation; pass the same PREFIX
#   make archive                    build an archive for the current architecture, in build/
#   make archive NODE_DIST=DIR      build the release archive for x86_64 and aarch64; DIR holds the
#                                   official Node.js tarballs and their SHASUMS256.txt
#   make deb                        build a Debian package for the current platform, in build/
#   make release NODE_DIST=DIR      build that archive, both packages and their checksums, in
#                                   build/release
#
# install, archive, deb and release build dsh first if no build exists. Packagers can set DESTDIR to
# install into a staging directory.

export DESTDIR
# If PREFIX were exported, npm would look for its global configuration under it.
unexport PREFIX

all:
	@node -r ./tools/build/check-tools.cjs tools/build/ensure-build.mjs

dist/digest:
	@$(MAKE) --no-print-directory all >&2

install: dist/digest
	@PREFIX='$(PREFIX)' packaging/install

uninstall:
	@PREFIX='$(PREFIX)' packaging/install --remove

archive: dist/digest
	@node -r ./tools/build/check-tools.cjs packaging/archive.mjs '$(NODE_DIST)'

deb: dist/digest
	@sh packaging/deb/build.sh

release: dist/digest
	@sh packaging/release.sh "$(NODE_DIST)"

.PHONY: all install uninstall archive deb release
