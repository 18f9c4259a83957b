"""Renders the template on standard input as NetBox 4.6 renders an export template of IP addresses.

The objects have the attributes and types of NetBox's models. The argument is the number of additional servers.
"""
import sys
from types import SimpleNamespace as Model

import netaddr
from jinja2.sandbox import SandboxedEnvironment


class Uppercase(netaddr.mac_unix_expanded):
    word_fmt = "%.2X"


def interface(number, name, platform=None, image=None):
    """An interface of a device or a virtual machine. Its name, platform and primary MAC address are optional."""
    mac = number and netaddr.EUI(0x026700000000 + number, dialect=Uppercase)
    host = Model(name=name, platform=platform and Model(slug=platform), custom_field_data={"image": image})
    return Model(mac_address=mac, parent_object=host)


def address(text, assigned, dns_name=""):
    return Model(address=netaddr.IPNetwork(text), assigned_object=assigned, dns_name=dns_name)


class QuerySet(list):
    """The methods of Django's QuerySet that the template calls."""

    def filter(self, assigned_object_type__model__endswith: str) -> "QuerySet":
        assert assigned_object_type__model__endswith == "interface"
        return QuerySet(ip for ip in self if hasattr(ip.assigned_object, "parent_object"))

    def prefetch_related(self, *_: str) -> "QuerySet":
        return self


web = interface(0xAB01, 'web "1", left', "debian-12", "base")
queryset = [
    address("10.67.0.101/16", web, "web-1.example.org"),
    address("2001:db8:67::101/64", web, "web-1.example.org"),
    address("10.67.0.102/16", interface(0xAB02, None)),
    address("10.67.0.103/16", interface(None, "no-mac")),
    address("10.67.0.104/16", None),
    address("10.67.0.105/16", Model(name="an FHRP group has no parent_object")),
]
queryset += [address(f"10.67.0.{110 + n}/16", interface(n, f"s{n}")) for n in range(1, int(sys.argv[1]) + 1)]
sys.stdout.write(SandboxedEnvironment().from_string(sys.stdin.read()).render(queryset=QuerySet(queryset)))
