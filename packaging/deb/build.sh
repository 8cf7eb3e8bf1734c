#!/bin/sh
# Builds the Debian package dsh-cluster_VERSION_ARCHITECTURE.deb in the directory $1 (default: build)
# from the output of `npm run build`. Needs dpkg-deb, but not root.
set -eu
cd "$(dirname "$0")/../.."
version=$(sed -n 's/^ *"version": "\(.*\)",$/\1/p' package.json)
architecture=$(dpkg --print-architecture)
package=${1:-build}/dsh-cluster_${version}_$architecture.deb
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
umask 022
chmod 755 "$stage"

DESTDIR=$stage PREFIX=/usr packaging/install
programs=$stage/usr/lib/dsh/dist/$(uname -m)
# The package depends on Debian's own.
rm -f "$programs/libatomic.so.1"
find "$programs/" -type f ! -name '*.gz' -exec strip {} +
runtime='libc6 (>= 2.28), libatomic1, libstdc++6, libgcc-s1 | libgcc1'
if [ -h "$programs/node" ]; then
  # A shared-library Node.js cannot be shipped, so the package uses the distribution's.
  ln -sfn /usr/bin/node "$programs/node"
  runtime='nodejs (>= 26)'
fi
# During an upgrade, dpkg deletes the old package's files even if they are in use. The package
# therefore owns only this copy, from which postinst installs the version that actually runs.
mv "$(readlink -f "$stage/usr/lib/dsh")" "$stage/usr/lib/dsh-cluster"
rm "$stage/usr/lib/dsh"
mkdir -p "$stage/usr/share/doc/dsh-cluster" "$stage/usr/lib/systemd/system" "$stage/etc/default"
sed 's|^ExecStart=dshd|ExecStart=/usr/bin/dshd|' packaging/init/dshd.service \
  >"$stage/usr/lib/systemd/system/dshd.service"
cp CHANGELOG.md packaging/deb/copyright "$stage/usr/share/doc/dsh-cluster"
cp packaging/deb/default "$stage/etc/default/dsh"

mkdir "$stage/DEBIAN" "$stage/etc/dsh"
size=$(du -sk --exclude=DEBIAN "$stage" | cut -f1)
sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$architecture/" -e "s/@SIZE@/$size/" \
  -e "s/@RUNTIME@/$runtime/" packaging/deb/control.in >"$stage/DEBIAN/control"
install -m 755 packaging/deb/postinst packaging/deb/prerm packaging/deb/postrm "$stage/DEBIAN"
echo /etc/default/dsh >"$stage/DEBIAN/conffiles"
mkdir -p build
dpkg-deb --root-owner-group -Zgzip -z6 --build "$stage" "$package" >/dev/null
echo "$package"
