# Builds, installs and packages dsh. All other tasks use npm (HACKING.md).
#
#   make                            npm install and npm run build
#   make install                    for root under /usr/local, for others under ~/.local
#   make install PREFIX=DIR         under DIR; PREFIX/bin must be on the PATH
#   make uninstall                  removes what install has made; give the same PREFIX
#   make archive                    an archive for this architecture, in build/
#   make archive NODE_DIST=DIR      the release archive for x86_64 and aarch64; DIR holds the official
#                                   Node.js tarballs and their SHASUMS256.txt
#   make deb                        a Debian package for machines like this one, in build/
#   make npm                        a package for npm, in build/
#   make release KEY=FILE NODE_DIST=DIR
#                                   all of them, checked and signed by an ssh key
#
# install, archive, deb and npm build first if nothing is built. Packagers also set DESTDIR: everything
# is installed below that directory instead of the root.

export DESTDIR
# npm would read its settings there.
unexport PREFIX

ARCHIVE = node -r ./tools/build/check-tools.cjs packaging/archive.mjs '$(NODE_DIST)'

all:
	@node tools/build/check-tools.cjs
	npm install --no-save
	npm run build

dist/digest:
	@$(MAKE) --no-print-directory all >&2

install: dist/digest
	@PREFIX='$(PREFIX)' packaging/install

uninstall:
	@PREFIX='$(PREFIX)' packaging/install --remove

archive: dist/digest
	@$(ARCHIVE)

deb: dist/digest
	@sh packaging/deb/build.sh

npm: dist/digest
	@archive=$$($(ARCHIVE)) && node packaging/npm.mjs "$$archive"

release:
	@sh packaging/release.sh "$(KEY)" "$(NODE_DIST)"

.PHONY: all install uninstall archive deb npm release
