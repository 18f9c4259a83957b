#!/bin/sh
# A DHCPv6 client runs this script when its leases change. dhclient configures nothing itself, so for dhclient
# the script sets the address as Debian's script does, and gives the downstream link an address from the
# delegated prefix. For all clients, it records the DNS servers that the client received, and for dhcpcd
# also its name.
dns='@DNS@'
case ${reason:-} in
BOUND6 | RENEW6 | REBIND6)
	lifetimes="valid_lft ${new_max_life:-} preferred_lft ${new_preferred_life:-}"
	# shellcheck disable=SC2086 # $lifetimes must be split into words.
	if [ '@CONFIGURE@' = yes ]; then
		[ -z "${new_ip6_address:-}" ] || ip -6 addr replace "$new_ip6_address/128" dev eth0 $lifetimes
		[ -z "${new_ip6_prefix:-}" ] || ip -6 addr replace "${new_ip6_prefix%/*}1/64" dev lan0 $lifetimes
	fi
	;;
RELEASE6 | EXPIRE6 | STOP6)
	if [ '@CONFIGURE@' = yes ]; then
		ip -6 addr flush dev eth0 scope global
		ip -6 addr flush dev lan0 scope global
	fi
	;;
esac
told=${new_dhcp6_name_servers:-${new_domain_name_servers:-}}
[ -z "$told" ] || echo "DNS=$told" >>"$dns"
[ -z "${new_dhcp6_fqdn:-}" ] || echo "NAME=$new_dhcp6_fqdn" >>"$dns"
