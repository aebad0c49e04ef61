# Packs the trees of layout.sh. rpm.sh defines `layout` and `dist_version`.
%global debug_package %{nil}
# The trees are complete: nothing is to be stripped, compressed or changed.
%global __os_install_post %{nil}
%global _build_id_links none
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _buildhost localhost

Name: squall
Version: %{dist_version}
Release: 1
Summary: Event-driven automation, compatible with StackStorm
License: Apache-2.0
Requires: squall-cli >= %{version}, openssh-clients, python3, systemd
Recommends: git, sudo
Conflicts: st2
AutoReqProv: yes

%description
Runs actions and workflows when something happens: a webhook, a timer, an event
that a sensor reports. It speaks StackStorm's REST API and runs its packs.

%package -n squall-cli
Summary: Command line of Squall and StackStorm
Conflicts: st2

%description -n squall-cli
The command st2 runs actions, shows executions and manages rules, packs and
keys on a Squall or StackStorm server.

%install
cp -a %{layout}/squall/. %{layout}/squall-cli/. %{buildroot}/

%files -f %{layout}/squall.files

%files -n squall-cli -f %{layout}/squall-cli.files

%pre
# Actions of earlier releases could administer this machine: those that already run here keep that.
unit=/usr/lib/systemd/system/squall.service
if [ "$1" -gt 1 ] && [ -e $unit ] && ! grep -q '^ProtectSystem=' $unit; then
    mkdir -p /etc/systemd/system/squall.service.d
    ln -sf /usr/lib/squall/host-administration.conf /etc/systemd/system/squall.service.d/
fi

%post
systemd-sysusers squall.conf || :
systemd-tmpfiles --create squall.conf || :
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
    if [ "$1" -gt 1 ]; then
        # A node that is older than 0.5.0, or isn't ready, can't wait for its actions.
        verb=try-reload-or-restart
        squall restart --status >/dev/null || [ $? != 3 ] || verb=try-restart
        systemctl "$verb" squall.service squall-api.service || :
    else
        systemctl preset squall.service || :
        echo "Start Squall: systemctl enable --now squall"
    fi
elif [ "$1" -eq 1 ]; then
    echo "Start Squall: squall server --config /etc/squall/squall.toml"
fi

%preun
if [ "$1" -eq 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable --now squall.service squall-api.service || :
fi

%postun
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
fi
