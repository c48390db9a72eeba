# Debian's keepalived as an .rpm, with a unit that forks and with the scripts that systemd's macros for rpm give a package.
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w0.ufdio

Name: keepalived
Version: 2.2.7
Release: %{number}
Summary: keepalived, for a test
License: GPL-2.0-or-later
AutoReqProv: no

%description
keepalived, for a test.

%package -n shell
Summary: what scripts need, since rpm knows none of the host's packages
Provides: /bin/sh

%description -n shell
No files.

%files -n shell

%install
install -D /usr/sbin/keepalived %{buildroot}/usr/sbin/keepalived
mkdir -p %{buildroot}/usr/bin %{buildroot}/usr/lib/systemd/system
ln -s ../sbin/keepalived %{buildroot}/usr/bin/genhash
cat >%{buildroot}/usr/lib/systemd/system/keepalived.service <<'UNIT'
[Service]
Type=forking
PIDFile=/run/keepalived.pid
KillMode=process
EnvironmentFile=-/etc/sysconfig/keepalived
ExecStart=/usr/sbin/keepalived $KEEPALIVED_OPTIONS
ExecReload=/bin/kill -HUP $MAINPID
[Install]
WantedBy=multi-user.target
UNIT

%files
/usr/sbin/keepalived
/usr/bin/genhash
/usr/lib/systemd/system/keepalived.service

%post
[ $1 != 1 ] || systemctl --no-reload disable keepalived.service
systemctl daemon-reload

%preun
[ $1 != 0 ] || systemctl --no-reload disable --now keepalived.service

%postun
[ $1 = 0 ] || systemctl try-restart keepalived.service
