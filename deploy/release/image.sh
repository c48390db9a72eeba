#!/bin/sh
# usage: image.sh DIST VERSION ARCH
# Turns the program that `make package` has built for ARCH into a file for `docker load` or `podman load`. The image has the same
# content as one built from deploy/container/Containerfile. This needs no container engine, no emulator and no root.
set -eu
dist=$1 version=$2 arch=$3

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/root/usr/bin" "$work/root/etc/ssl/certs"
cp "$dist/$arch/solovip" "$work/root/usr/bin"
# This host's bundle in /etc/ssl may include private CAs, which users must not be made to trust.
find /usr/share/ca-certificates/mozilla -name '*.crt' | LC_ALL=C sort | while read -r certificate; do
  awk 1 "$certificate" # adds the line feed that some of the files lack at their end
done >"$work/root/etc/ssl/certs/ca-certificates.crt"
tar -C "$work/root" --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX \
  -cf "$work/layer.tar" etc usr

image=$work/layout:solovip
created=$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y-%m-%dT%H:%M:%SZ)
umoci init --layout "$work/layout"
umoci new --image "$image"
umoci raw add-layer --image "$image" --history.created "$created" "$work/layer.tar"
umoci config --image "$image" --no-history --created "$created" --os linux --architecture "$arch" \
  --config.entrypoint /usr/bin/solovip --config.cmd node --config.label "org.opencontainers.image.version=$version"

# Docker before version 25 loads only its own archive format. A tag cannot contain the "~" of a version such as 1.2.0~dev.
tag=$(echo "$version" | tr '~+' '--')
skopeo --insecure-policy copy --quiet "oci:$image" "docker-archive:$work/image.tar:solovip:$tag"
gzip -9n <"$work/image.tar" >"$dist/solovip-image_${version}_$arch.tar.gz"
