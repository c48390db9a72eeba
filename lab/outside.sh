#!/bin/sh
# Puts the programs that only `make test-all` runs into the user's cache: three object stores and Compose from conda-forge, etcd 3.5,
# and Debian's Docker and Podman. The engines are not installed here: only the hosts of the tests unpack them.
set -eu

cache=${XDG_CACHE_HOME:-$HOME/.cache}/solovip
mkdir -p "$cache"
if [ ! -x "$cache/stores/bin/weed" ]; then
  command -v micromamba >/dev/null || { echo "the object stores come from conda-forge: install micromamba, and run this again" >&2; exit 1; }
  # The tests need these versions of MinIO and Garage, which break the conditions of writes.
  micromamba create -y -q -p "$cache/stores" --override-channels -c conda-forge seaweedfs=4.18 garage=2.2.0 minio-server=2025.01.20.14.49.07
fi

if [ ! -e "$cache/engines.tar" ]; then
  engines=$cache/engines
  rm -rf "$engines"
  mkdir -p "$engines/debs/partial" "$engines/root/usr/libexec/docker/cli-plugins"
  apt-get install -qq -y --download-only --no-install-recommends -o Dir::Cache::archives="$engines/debs" -o APT::Sandbox::User=root docker.io podman runc
  for deb in "$engines"/debs/*.deb; do [ ! -e "$deb" ] || dpkg-deb -x "$deb" "$engines/root"; done
  micromamba create -y -q -p "$engines/compose" --override-channels -c conda-forge docker-compose=2.40.1
  cp -L "$(find "$engines/compose" -name docker-compose ! -type d | head -n 1)" "$engines/root/usr/libexec/docker/cli-plugins/"
  tar -C "$engines/root" -cf "$cache/engines.new" .
  mv "$cache/engines.new" "$cache/engines.tar"
  rm -rf "$engines"
fi

if [ ! -x "$cache/etcd-3.5/etcd" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  cat >main.go <<'END'
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() { etcdmain.Main(os.Args) }
END
  go mod init etcd
  go get go.etcd.io/etcd/server/v3@v3.5.21
  go build -mod=mod -o "$cache/etcd-3.5/etcd" .
fi
echo "deps: the object stores, the container engines and etcd 3.5 are in $cache"
