# The package that lets solovip stand in for keepalived: see docs/tasks/platforms.md. `make package` builds it.
# This is the .deb; rpm.spec has the .rpm.

name: solovip-keepalived
arch: all
platform: linux
version: ${VERSION}
version_schema: none # as `solovip version` prints it
umask: 0o022 # the files of an archive may be writable by the group
section: net
priority: optional
maintainer: The solovip authors <https://github.com/solovip/solovip>
homepage: https://github.com/solovip/solovip
license: Apache-2.0
description: |
  solovip under the name keepalived
  This package makes the program keepalived and its unit run solovip, for
  platforms and roles that start keepalived themselves. Removing it brings
  keepalived back.

# keepalived stays installed. A package in its place would be removed by the next role that installs keepalived.
depends: ["solovip (>= ${VERSION})", keepalived]

contents:
  - {src: ../bin/solovip, dst: /usr/sbin/keepalived, type: symlink}
  - {src: deploy/package/keepalived/00-stand-in.conf, dst: /usr/lib/systemd/system/keepalived.service.d/00-stand-in.conf}
  - {src: deploy/package/keepalived/stand-in.conf, dst: /usr/lib/systemd/system/keepalived.service.d/stand-in.conf}
  - {src: deploy/package/copyright, dst: /usr/share/doc/solovip-keepalived/copyright}
  - {src: "${DIST}/changelog.gz", dst: /usr/share/doc/solovip-keepalived/changelog.gz, expand: true}
  - {src: deploy/package/keepalived/lintian-overrides, dst: /usr/share/lintian/overrides/solovip-keepalived}

scripts:
  preinstall: deploy/package/keepalived/install.sh
  postinstall: deploy/package/keepalived/installed.sh
  preremove: deploy/package/keepalived/remove.sh
  postremove: deploy/package/keepalived/removed.sh
