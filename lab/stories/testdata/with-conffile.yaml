# A package that owns solovip.conf, as those of 0.7.0 and earlier did.
name: solovip
version: 0.7.0
arch: amd64
maintainer: nobody
description: for a test
contents:
  - src: testdata/with-conffile.yaml
    dst: /etc/solovip/solovip.conf
    type: config|noreplace
