#!/bin/sh
# Checks that this host has what `make release` needs, so that a missing tool or key is reported before the long build.
set -eu

missing=
need() { command -v "$1" >/dev/null || missing="$missing $2"; }
need rpmbuild rpm
need umoci umoci
need skopeo skopeo
[ -d /usr/share/ca-certificates/mozilla ] || missing="$missing ca-certificates"
if [ -n "${SIGNING_KEY:-}" ]; then
  need gpg gnupg
  need apt-ftparchive apt-utils
fi
if [ -n "$missing" ]; then
  echo "release: some tools are missing. On Debian or Ubuntu, install them with: apt-get install$missing" >&2
  exit 1
fi

if [ -n "${SIGNING_KEY:-}" ] && ! echo test | gpg --yes --local-user "$SIGNING_KEY" --output /dev/null --detach-sign; then
  echo "release: gpg cannot sign with SIGNING_KEY=$SIGNING_KEY. Give the fingerprint of a key that 'gpg --list-secret-keys' shows." >&2
  exit 1
fi
