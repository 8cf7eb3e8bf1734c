# Builds, installs and packages dsh. All other tasks use npm; see CONTRIBUTING.md.
#
#   make                            run npm install and npm run build
#   make install                    install under /usr/local as root, and under ~/.local otherwise
#   make install PREFIX=DIR         install under DIR; DIR/bin must be in PATH
#   make uninstall                  remove an installation; pass the same PREFIX
#   make archive                    build an archive for the current architecture, in build/
#   make archive NODE_DIST=DIR      build the release archive for x86_64 and aarch64; DIR holds the
#                                   official Node.js tarballs and their SHASUMS256.txt
#   make deb                        build a Debian package for the current platform, in build/
#   make npm                        build an npm package, in build/
#   make release KEY=FILE NODE_DIST=DIR
#                                   build and test all packages, and sign them with an ssh key
#
# install, archive, deb and npm build dsh first if no build exists. Packagers can set DESTDIR to
# install into a staging directory.

export DESTDIR
# If PREFIX were exported, npm would look for its global configuration under it.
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
