#!/bin/sh
# Downloads Debian's kernel and unpacks what package vm boots into the user's cache:
#   RELEASE/vmlinux              the kernel, unpacked: that halves the time of a boot
#   RELEASE/lib/modules/RELEASE  its modules for networks and watchdogs, with their index
# It installs nothing, needs no root, and does nothing when the newest one is there.
#
# With the argument "oldest" it takes the kernel of Debian 11, Linux 5.10. With "arm64" it takes the arm64 kernel of this host's
# release, and also RELEASE/busybox. Each is kept in a directory of its own, and comes from the mirror that this host uses, or
# from DEBIAN_MIRROR.
set -eu
PATH=$PATH:/usr/sbin:/sbin # for depmod

cache=${XDG_CACHE_HOME:-$HOME/.cache}/solovip/vm${1:+-$1}
mkdir -p "$cache"
work=$(mktemp -d "$cache/unpacking.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"

# Makes apt read the Debian release $1 for the architecture $arch.
use_release() {
  # shellcheck disable=SC2016 # apt expands it
  mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)}
  [ -n "$mirror" ] || { echo "kernel.sh: apt knows no mirror of Debian: run apt-get update, or set DEBIAN_MIRROR" >&2; exit 1; }
  # Sources and lists of its own leave those of this host as they are.
  mkdir -p apt/lists/partial apt/none
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $mirror $1 main" >apt/sources.list
  printf '%s "%s";\n' Dir::Etc::SourceList "$work/apt/sources.list" Dir::Etc::SourceParts "$work/apt/none" \
    Dir::State::Lists "$work/apt/lists" Dir::State::Status /dev/null Dir::Cache "$work/apt" \
    APT::Architecture "$arch" APT::Architectures "$arch" >apt/apt.conf
  export APT_CONFIG="$work/apt/apt.conf"
}

if [ -n "${1:-}" ] && [ -n "$(find "$cache" -maxdepth 2 -name vmlinux)" ]; then # these two need not follow Debian's updates
  echo "deps: the $1 kernel is in $cache"
  exit 0
fi
arch=amd64
case ${1:-} in
'') ;;
oldest) use_release bullseye ;;
arm64)
  arch=arm64
  use_release "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)"
  ;;
*) echo "usage: kernel.sh [oldest | arm64]" >&2; exit 2 ;;
esac

newest() { apt-cache depends "linux-image-$arch" 2>/dev/null | sed -n 's/^ *Depends: \(linux-image-.*\)$/\1/p' | head -n 1; }
package=$(newest)
if [ -z "$package" ]; then # no lists: as root they can be had
  apt-get update -q >&2
  package=$(newest)
fi
[ -n "$package" ] || { echo "kernel.sh: apt knows no linux-image-$arch" >&2; exit 1; }
release=${package#linux-image-}
release=${release%-unsigned}
if [ -e "$cache/$release/lib/modules/$release/kernel/drivers/virtio" ]; then # it was unpacked last
  echo "deps: kernel $release is in $cache"
  exit 0
fi

# Lists that are too old name a package that is no longer there.
apt-get download -q "$package" || { apt-get update -q && apt-get download -q "$package"; }

# Up to Debian 12 the modules are in /lib/modules. Since Debian 13 they are in /usr/lib/modules, and compressed by xz.
dpkg --fsys-tarfile "$package"_*.deb >package.tar
modules=./lib/modules/$release
if tar -tf package.tar "./usr/lib/modules/$release" >/dev/null 2>&1; then
  modules=./usr/lib/modules/$release
fi
tar -xf package.tar --wildcards --no-wildcards-match-slash \
  './boot/vmlinuz-*' "$modules/modules.*" "$modules/kernel/net" "$modules/kernel/lib" \
  "$modules/kernel/crypto" "$modules/kernel/arch" "$modules/kernel/drivers/watchdog" \
  "$modules/kernel/drivers/net/*.ko*" "$modules/kernel/drivers/net/ipvlan" "$modules/kernel/drivers/virtio"
[ -d lib ] || mv usr/lib lib
find lib -name '*.ko.xz' -exec xz -d {} + # once here, so that no emulated machine has to do it
depmod -b "$work" "$release"

# On amd64 the kernel is a compressed payload inside a bzImage. See the boot protocol for the offsets 0x1f1 (sectors before the code),
# 0x248 and 0x24c (where in the code the payload is). The last four bytes of the payload are its unpacked size.
image=boot/vmlinuz-$release
number() { od -A n -t "u$2" -j "$1" -N "$2" "$image" | tr -d ' '; }
unpack_bzimage() {
  start=$((($(number 497 1) + 1) * 512 + $(number 584 4)))
  tail -c "+$((start + 1))" "$image" | head -c "$(($(number 588 4) - 4))" >payload
  case $(od -A n -t x1 -N 4 payload | tr -d ' ') in
  fd377a58) xz -dc payload ;;   # up to Debian 12
  28b52ffd) zstd -dc payload ;; # since Debian 13
  *) echo "kernel.sh: kernel $release is compressed neither by xz nor by zstd: add its format to this script" >&2; exit 1 ;;
  esac
}

mkdir "$release"
mv lib "$release/"
if [ $arch = amd64 ]; then
  unpack_bzimage >"$release/vmlinux"
else
  mv "$image" "$release/vmlinux" # qemu boots this file as it is
  apt-get download -q busybox-static
  dpkg -x busybox-static_*.deb busybox
  cp "$(find busybox -type f -path '*/bin/busybox')" "$release/busybox"
fi
rm -rf "${cache:?}/$release"
mv "$release" "$cache/"
echo "deps: kernel $release is now in $cache"
