# The package that lets solovip stand in for keepalived: see docs/platforms.md. `make package` builds it.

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
  This package provides the program keepalived and its unit, for platforms and
  roles that start keepalived themselves. Both run solovip.

conflicts: [keepalived]
overrides:
  deb:
    depends: ["solovip (>= ${VERSION})"]
    provides: ["keepalived (= 1:2.2.7)"]
    replaces: [keepalived]
  rpm: # no Obsoletes: an ordinary upgrade would replace keepalived without being asked
    depends: ["solovip >= ${VERSION}"]
    provides: ["keepalived = 2.2.7"]

contents:
  - {src: ../bin/solovip, dst: /usr/sbin/keepalived, type: symlink}
  - {src: solovip, dst: /usr/bin/genhash, type: symlink}
  - {dst: /etc/keepalived, type: dir, file_info: {mode: 0755}}
  - {src: deploy/systemd/keepalived.service, dst: /usr/lib/systemd/system/keepalived.service}
  - {src: deploy/systemd/keepalived.service, dst: /usr/share/solovip/keepalived.service}
  - {src: deploy/systemd/keepalived.service.d/stand-in.conf, dst: /usr/lib/systemd/system/keepalived.service.d/stand-in.conf}
  - {src: LICENSE, dst: /usr/share/doc/solovip-keepalived/copyright}

scripts:
  postinstall: deploy/package/keepalived/installed.sh
  preremove: deploy/package/keepalived/remove.sh
