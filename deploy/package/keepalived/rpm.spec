# The .rpm of the package in nfpm.yaml. rpm has no diversions, so a trigger puts the link back after each update of keepalived.
# nfpm cannot write triggers. `make package` builds this with rpmbuild, and defines package_version and _sourcedir.

# The same bytes at any time, on any host, and with the defaults of any distribution.
%global _buildhost solovip
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global source_date_epoch_from_changelog 0
%global _binary_payload w9.gzdio
%global __os_install_post %{nil}

%global scripts %{_sourcedir}/deploy/package/keepalived
%global dropins /usr/lib/systemd/system/keepalived.service.d
%global divert [ /usr/sbin/keepalived -ef /usr/bin/solovip ] || { ln -f /usr/sbin/keepalived /usr/sbin/keepalived.distrib; ln -sf ../bin/solovip /usr/sbin/keepalived; }

Name: solovip-keepalived
Version: %{package_version}
Release: 1
Summary: solovip under the name keepalived
License: Apache-2.0
URL: https://github.com/solovip/solovip
BuildArch: noarch
Requires: solovip >= %{version}, keepalived
Requires(post,preun,postun): solovip >= %{version}, keepalived

%description
This package makes the program keepalived and its unit run solovip, for
platforms and roles that start keepalived themselves. Removing it brings
keepalived back.

%install
install -D -m 644 -t %{buildroot}%{dropins} %{_sourcedir}/deploy/package/keepalived/*stand-in.conf
install -D -m 644 %{_sourcedir}/LICENSE %{buildroot}/usr/share/doc/solovip-keepalived/copyright

%files
%defattr(644,root,root,755)
%{dropins}/*
/usr/share/doc/solovip-keepalived

%post
%{divert}
# The script of solovip's package has left the node alone if keepalived's program was in the place of the link just then.
main=$(systemctl show --value -p MainPID keepalived.service 2>/dev/null)
case $(readlink "/proc/$main/exe") in
*/solovip*deleted*)
    solovip node --take-over || echo "solovip-keepalived: the live upgrade failed. Fix what 'solovip status' reports, then run: solovip node --take-over" >&2
    ;;
esac
%include %{scripts}/installed.sh

%triggerin -- keepalived
%{divert}

%preun
%include %{scripts}/remove.sh

%postun
if [ "$1" = 0 ] && [ /usr/sbin/keepalived -ef /usr/bin/solovip ]; then
    mv -f /usr/sbin/keepalived.distrib /usr/sbin/keepalived
fi
%include %{scripts}/removed.sh
