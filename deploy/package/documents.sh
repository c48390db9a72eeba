#!/bin/sh
# usage: documents.sh DIR
# Copies the manual into DIR, for the packages and the tar files, together with everything that it links to. Each file keeps the path that
# it has in the repository, so that the links work there too. Run the script in the repository's root.
set -eu
dir=$1

mkdir -p "$dir"
cp -r --parents README.md README.zh.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE docs \
  config/keywords.md lab/*.md lab/report.png vrrp/rfc.md \
  deploy/README.md deploy/alerts deploy/examples deploy/prometheus deploy/grafana "$dir"
