#!/bin/sh
# Runs NetworkManager with a private message bus, as on a new server that has no name yet. $1 and $2 are the
# methods of eth0 for IPv4 and IPv6.
# The script replaces files in /etc, so run it only through startConfined.
rm -rf /etc/NetworkManager /etc/hostname /etc/machine-id
hostname localhost
md5sum </sys/class/net/eth0/address | cut -c1-32 >/etc/machine-id
# NetworkManager waits for udev unless /sys is read-only, and would switch the radios of the machine.
mount -o remount,ro,bind /sys
[ ! -e /dev/rfkill ] || mount --bind /dev/null /dev/rfkill

mkdir -p /run/dbus /etc/NetworkManager/system-connections
cat >/etc/bus.conf <<END
<busconfig>
  <listen>unix:path=/run/dbus/system_bus_socket</listen>
  <policy context="default">
    <allow user="*"/><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/>
  </policy>
</busconfig>
END
dbus-daemon --config-file=/etc/bus.conf --fork

cat >/etc/NetworkManager/NetworkManager.conf <<END
[main]
plugins=keyfile
dhcp=internal
rc-manager=unmanaged
systemd-resolved=false
hostname-mode=dhcp
auth-polkit=false
no-auto-default=*
[connectivity]
enabled=false
[device]
managed=1
[logging]
audit=false
END
umask 77
cat >/etc/NetworkManager/system-connections/eth0.nmconnection <<END
[connection]
id=eth0
type=ethernet
interface-name=eth0
[ipv4]
method=$1
[ipv6]
method=$2
END
exec /opt/port67-lab/network-manager/usr/sbin/NetworkManager --debug --log-domains=DEFAULT:INFO,DHCP:DEBUG
