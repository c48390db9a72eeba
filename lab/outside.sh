#!/bin/sh
# Puts the programs that only `make test-all` runs into the user's cache: three object stores from conda-forge, and etcd 3.5.
set -eu

cache=${XDG_CACHE_HOME:-$HOME/.cache}/solovip
mkdir -p "$cache"
if [ ! -x "$cache/stores/bin/weed" ]; then
  command -v micromamba >/dev/null || { echo "the object stores come from conda-forge: install micromamba, and run this again" >&2; exit 1; }
  # The tests need these versions of MinIO and Garage, which break the conditions of writes.
  micromamba create -y -q -p "$cache/stores" --override-channels -c conda-forge seaweedfs=4.18 garage=2.2.0 minio-server=2025.01.20.14.49.07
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
echo "deps: the object stores and etcd 3.5 are in $cache"
