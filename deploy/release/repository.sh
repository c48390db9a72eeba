#!/bin/sh
# usage: repository.sh DIST VERSION KEY
# Builds a signed apt repository of the .deb files in DIST/apt. It is a plain directory, which any web server can serve.
# The same directory is also packed into a tar file, so that it can be published beside the other files.
set -eu
dist=$1 version=$2 key=$3

mkdir "$dist/apt"
cp "$dist"/*.deb "$dist/apt"
cd "$dist/apt"
apt-ftparchive packages . >Packages
# The list of checksums must not include itself, so it is written outside the directory first.
apt-ftparchive -o APT::FTPArchive::Release::Origin=solovip -o APT::FTPArchive::Release::Label=solovip release . >../Release
gpg --local-user "$key" --digest-algo SHA512 --output InRelease --clearsign ../Release
rm ../Release
chmod -R u=rwX,go=rX . # apt reads the files as the user _apt
tar -C .. --sort=name --owner=0 --group=0 --numeric-owner -czf "../solovip-apt_$version.tar.gz" apt
