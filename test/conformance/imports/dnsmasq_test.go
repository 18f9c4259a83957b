//go:build lab

package imports

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/kea"
	"port67/server/dhcp/classify"
	"port67/test/conformance"
)

// Dnsmasq returns the Server for dnsmasq.
func Dnsmasq() *Server {
	return &Server{
		Name: "dnsmasq", File: "dnsmasq.conf", Ready: "started, version", Package: "dnsmasq-base",
		Command: []string{
			"dnsmasq", "--no-daemon", "--log-facility=-", "--conf-file=dnsmasq.conf", "--dhcp-leasefile=leases",
			"--user=root", "--pid-file=", "--no-ping", "--no-resolv", "--no-hosts",
		},
		Import: func(name string, src []byte, files Files) (*kea.Imported, error) {
			from := dnsmasq.Sources{Open: files.Open, List: files.List, Addrs: []string{"10.67.0.2/16", server6 + "/64"}}
			return dnsmasq.Import(name, src, from, classify.Accept)
		},
		Without: withoutLines,
		Partial: func(e importer.Entry) bool {
			return strings.HasPrefix(e.Element, "subnet ") || e.Element == "server DUID"
		},
		Explains: func(e importer.Entry, d *Difference) bool {
			role := map[string]string{"option 3": "router", "option 6": "DNS server", "option6 23": "DNS server"}[d.What]
			return d.Ours == "" && d.Client.Relay != "" && strings.Contains(e.Why, "itself as the "+role+",")
		},
		Usual: append(usualDnsmasq6(), []Usual{
			{"dnsmasq terminates file names in options with a NUL, contrary to RFC 2132 §9", func(d *Difference) bool {
				text, err := strconv.Unquote(d.Ours)
				return err == nil && d.Theirs == fmt.Sprintf("[% x]", text+"\x00")
			}},
			{"dnsmasq leaves the header fields empty if the client requests the options", func(d *Difference) bool {
				return (d.What == "server-name" || d.What == "boot-file") && d.Theirs == ""
			}},
			{"routes are also sent in Microsoft's option 249", func(d *Difference) bool {
				return d.What == "option 249" && d.Theirs == ""
			}},
			{"a client without a request list gets only the essential options", func(d *Difference) bool {
				return d.Client.Asks != nil && len(d.Client.Asks) == 0 && d.Ours == ""
			}},
			{"dnsmasq names itself as the boot server even without a boot file", func(d *Difference) bool {
				return d.What == "next-server" && !d.Boots && d.Theirs == "10.67.0.2" && d.Ours == "0.0.0.0"
			}},
			{"the boot file is also sent as option 67 on request", func(d *Difference) bool {
				return d.What == "option 67" && d.Theirs == "" && d.Boots
			}},
			{"dnsmasq sends option 67 twice if a dhcp-boot also applies", func(d *Difference) bool {
				text, err := strconv.Unquote(d.Ours)
				return d.What == "option 67" && err == nil && strings.HasSuffix(d.Theirs, fmt.Sprintf(" 00 % x 00]", text))
			}},
			{"dnsmasq echoes the vendor class", func(d *Difference) bool {
				return d.What == "option 60" && d.Ours == ""
			}},
			{"option 66 is sent on request, with the server's address if it has no name", func(d *Difference) bool {
				return d.What == "option 66" && d.Theirs == ""
			}},
			{"dnsmasq echoes the name that a client sends", func(d *Difference) bool {
				return d.What == "option 12" && d.Ours == "" && slices.ContainsFunc(d.Client.Options,
					func(o conformance.Option) bool { return o.Code == 12 && octets(o.Data) == d.Theirs })
			}},
		}...),
	}
}

// usualDnsmasq6 returns the intended differences in DHCPv6.
func usualDnsmasq6() []Usual {
	return []Usual{
		{"T2 of DHCPv6 is 80% of the lifetime, and 87.5% in dnsmasq", func(d *Difference) bool {
			ours, err := strconv.Atoi(d.Ours)
			return d.What == "address T2" && err == nil && d.Theirs == strconv.Itoa(ours*5/4/8*7)
		}},
		{"dnsmasq derives a default for option6 32 from its lease times", func(d *Difference) bool {
			return d.What == "option6 32" && d.Client.Kind == Inform6 && d.Ours == ""
		}},
		{"dnsmasq omits the domain from option6 39 in the reply to an INFORMATION-REQUEST", func(d *Difference) bool {
			name := strings.Replace(strings.TrimSuffix(d.Theirs, "]"), "[01 ", "[04 ", 1)
			return d.What == "option6 39" && d.Client.Kind == Inform6 && name != "" && strings.HasPrefix(d.Ours, name+" ")
		}},
		{"the flags of option6 39 say whether the server updates the DNS", func(d *Difference) bool {
			return d.What == "option6 39" && strings.Replace(d.Theirs, "[01 ", "[04 ", 1) == d.Ours
		}},
	}
}

func TestDnsmasq(t *testing.T) {
	b := New(t)
	pxe := "PXEClient:Arch:00007:UNDI:003016"
	b.Compare(Dnsmasq(), Case{
		Config: `
interface=eth0
dhcp-authoritative
domain=office.example.org
dhcp-range=set:lan,10.67.1.0,10.67.1.99,12h
dhcp-range=tag:phones,10.67.2.0,10.67.2.99,12h
dhcp-range=set:far,10.68.0.10,10.68.0.99,255.255.0.0,30m
dhcp-host=02:67:00:00:00:01,10.67.0.100,printer
dhcp-host=02:67:00:00:00:02,set:red,10.67.0.101,45m
dhcp-host=id:marge,10.67.0.102
dhcp-host=02:67:00:00:00:04,ignore
dhcp-vendorclass=set:phones,acme-phone
dhcp-userclass=set:staff,staff
dhcp-match=set:efi64,option:client-arch,7
dhcp-option=option:ntp-server,10.67.0.4,10.67.0.5
dhcp-option=tag:red,option:ntp-server,10.67.0.6
dhcp-option=tag:far,3,10.68.0.1
dhcp-option=tag:staff,15,staff.example.org
dhcp-option=119,eng.example.org,example.org
dhcp-option=121,10.9.0.0/16,10.67.0.1
dhcp-option=23,50
dhcp-option=252,"http://10.67.0.9/wpad.dat"
dhcp-option=vendor:acme,2,1i
dhcp-option=vendor:acme,3,"text"
dhcp-option=encap:175,190,user
dhcp-boot=pxelinux.0,boot.example.org,10.67.0.9
dhcp-boot=tag:efi64,ipxe.efi
`,
		Clients: []Client{
			{Name: "somebody"},
			{Name: "without a list", Asks: []byte{}},
			{Name: "for an hour", Lease: 3600},
			{Name: "for a second", Lease: 1},
			{Name: "printer", Hardware: "02:67:00:00:00:01"},
			{Name: "red", Hardware: "02:67:00:00:00:02"},
			{Name: "marge", ClientID: "marge"},
			{Name: "ignored", Hardware: "02:67:00:00:00:04"},
			{Name: "phone", Vendor: "the acme-phone 7"},
			{Name: "staff", User: "staff"},
			{Name: "UEFI", Vendor: pxe, Firmware: "\x00\x07"},
			{Name: "BIOS", Vendor: pxe, Firmware: "\x00\x00"},
		},
	})
}
