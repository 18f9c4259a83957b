package reservations_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// installSite follows the sources in a configuration. The script needs the labels image and os, but os is
// also a class.
const installSite = `{name: a, max-removals: 1}]
next-server: node
boot-scripts: {go.ipxe: "{{ label.image }} {{label.os}} {{{{label.rack}}"}
classes: [{name: "label:os=linux", options: {114: {template: "http://example.org/{{label.onie}}"}}}`

const (
	installHead = "address,hardware,hostname,image,os,onie,rack\n"
	installWeb  = "10.67.2.1,02:67:00:00:01:01,web,alma,linux,x,r1\n"
	installKept = "10.67.2.2,02:67:00:00:01:02,db,suse,linux,x,r1\n"
	installOld  = "10.67.2.3,02:67:00:00:01:03,,,,,\n10.67.2.4,02:67:00:00:01:04,,,,,\n"
)

// machine returns the script that every node gives to an address, and the labels of its reservation.
func (r *sourceRig) machine(address string) (script, labels string) {
	r.Read(func(v storage.View) {
		a := netip.MustParseAddr(address)
		record, _ := v.Reservations().At(a)
		answer := boot.Decide(v, boot.Request{From: a, Name: "go.ipxe"})
		script, _ = answer.Script(nil)
		labels = fmt.Sprint(record.Labels)
	})
	return script, labels
}

func (r *sourceRig) table(table string) *adminv1.ImportReservationsResponse {
	r.t.Helper()
	resp, err := r.deliver("a", table, "")
	admintest.WantCode(r.t, err, codes.OK)
	return resp
}

func TestSource_OutdatedRowGivesNoScript(t *testing.T) {
	const (
		all      = "[{image alma} {onie x} {os linux} {rack r1}]"
		withheld = "[{image } {onie x} {os linux} {rack r1}]"
	)
	web := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(installWeb) }
	for _, c := range []struct{ name, rows, labels, why string }{
		// Without installOld, the removals wait.
		{"emptied", web("alma", ""), "[{onie x} {os linux} {rack r1}]", ""},
		{"emptied, with another change", web("alma", "", "r1", "r2"), withheld, "waits"},
		{"another image", web("alma", "rocky"), withheld, "waits"},
		{"another host name", web("web", "mail"), withheld, "waits"},
		{"another device", web("01:01", "01:09"), withheld, "waits"},
		{"moved, with the labels of another row", web("2.1", "2.9", "linux", "bsd"), withheld, "waits"},
		{"a change that no script shows", web("r1", ""), all, ""},
		{"a class", web("linux", "bsd"), "[{image } {onie x} {os bsd} {rack r1}]", "waits"},
		{"the label of a template", web(",x,", ",,"), "[{image alma} {os linux} {rack r1}]", ""},
		{"removed", "", withheld, "missing"},
		{"a bad address", web("2.1", "2.x", ",x,", ",,") + installOld, "[{image } {os linux} {rack r1}]", "refused"},
		{"a bad identifier", web("01:01", "zz") + installOld, withheld, "refused"},
		{"the labels of an unknown device", web("02:67:00:00:01:01", "TBD", "linux", "bsd") + installOld, withheld, "refused"},
		{"shifted cells", web("web", "web,1") + installOld, withheld, "refused"},
		{"twice", installWeb + web("alma", "", ",x,", ",,") + installOld, withheld, "refused"},
		{"a conflict", web("2.1", "0.100") + installOld, withheld, "refused"},
		{"outside the subnets", web("10.67", "10.99") + installOld, withheld, "refused"},
		{"an unclear row", "what,ever\n" + installOld, withheld, "missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, whole := newSourceRig(t, installSite), installHead+installWeb+installKept+installOld
			r.table(whole)
			r.table(installHead + installKept + c.rows)
			script, labels := r.machine("10.67.2.1")
			if labels != c.labels || (script != "") != strings.Contains(c.labels, "alma") {
				t.Errorf("script %q and labels %s, want the labels %s", script, labels, c.labels)
			}
			if script, _ := r.machine("10.67.2.2"); script == "" {
				t.Error("an unchanged row gives no script")
			}
			r.want("a", "1=1 2=2 3=3 4=4")
			_, why, _ := strings.Cut(strings.Join(r.status().GetProblems(), "\n"), "10.67.2.1 gets no boot script")
			if !strings.Contains(why, c.why) || (why == "") != (c.why == "") {
				t.Errorf("the status has the problems %q, want the reason %q", r.status().GetProblems(), c.why)
			}
			before := r.index()
			if r.table(installHead + installKept + c.rows + "\n"); r.index() != before {
				t.Errorf("the same table again wrote %d entries", r.index()-before)
			}
			r.table(whole)
			if script, labels := r.machine("10.67.2.1"); script == "" || labels != all {
				t.Errorf("after the correction: script %q and labels %s, want %s", script, labels, all)
			}
		})
	}
}

// A table that has lost its columns only withholds the scripts. Its losses keep waiting, under one digest.
func TestSource_LostColumnsOnlyWithholdScripts(t *testing.T) {
	r := newSourceRig(t, installSite)
	r.table(installHead + installWeb + installKept)
	for _, table := range []string{
		strings.NewReplacer("image,", "", "alma,", "", "suse,", "").Replace(installHead + installWeb + installKept),
		"address,hardware\n10.67.2.1,02:67:00:00:01:01\n10.67.2.2,02:67:00:00:01:02\n",
	} {
		r.table(installHead + installWeb + installKept)
		dry, err := r.records.ImportReservations(admintest.Deadline(t), &adminv1.ImportReservationsRequest{
			Table: []byte(table), Source: "a", ValidateOnly: true,
		})
		if script, _ := r.machine("10.67.2.1"); err != nil || script == "" ||
			!strings.Contains(fmt.Sprint(dry.GetRemarks()), "10.67.2.1 gets no boot script") {
			t.Errorf("a dry run: %v, script %q, remarks %q; want only a remark", err, script, dry.GetRemarks())
		}
		for _, more := range []string{"", "\n"} {
			if resp := r.table(table + more); resp.GetWaiting() != 2 || resp.GetDigest() != dry.GetDigest() {
				t.Errorf("got %v, want 2 waiting rows and the digest %s", resp, dry.GetDigest())
			}
		}
		if _, labels := r.machine("10.67.2.1"); labels != "[{image } {onie x} {os linux} {rack r1}]" {
			t.Errorf("labels %s, want all but the value of image", labels)
		}
		_, err = r.deliver("a", table, dry.GetDigest())
		admintest.WantCode(t, err, codes.OK)
	}
}

// Without its class, a machine could be sent to an installer. So only its own cell empties the label of a class.
func TestSource_AClassIsNeverWithheld(t *testing.T) {
	r := newSourceRig(t, strings.Replace(installSite, "{{ label.image }} ", "", 1))
	r.table(installHead + installWeb + installKept + installOld)
	r.table(installHead + installKept)
	if _, labels := r.machine("10.67.2.1"); !strings.Contains(labels, "{os linux}") {
		t.Errorf("a truncated table leaves the labels %s, want os=linux", labels)
	}
	r.table(installHead + strings.Replace(installWeb, "linux", "", 1) + installKept)
	if script, _ := r.machine("10.67.2.1"); script != "" {
		t.Errorf("the emptied cell leaves the script %q", script)
	}
}

func TestSource_AnInstallationWaits(t *testing.T) {
	r := newSourceRig(t, installSite)
	r.table(installHead + strings.Replace(installWeb, "alma", "", 1) + installOld)
	r.table(installHead + installWeb)
	if script, _ := r.machine("10.67.2.1"); script != "" {
		t.Errorf("a table whose removals wait has started the installation %q", script)
	}
}

// The log refuses every change of a record whose address the configuration file has taken.
func TestSource_OverruledRowGivesNoScript(t *testing.T) {
	r := newSourceRig(t, installSite)
	r.table(installHead + installWeb + installKept)
	script := func() (string, error) {
		var a boot.Answer
		r.Read(func(v storage.View) {
			c, card := v.Config(), "\x02\x67\x00\x00\x01\x01"
			m := config.Machine{Address: netip.MustParseAddr("10.67.1.50")}
			sub, _ := c.SubnetOf(m.Address)
			holder := c.Holder(&lease.Lease{Client: lease.HardwareKey(1, []byte(card)), HType: 1, CHAddr: card})
			m.Reservation, _ = sub.Link.ReservationFor(&holder)
			a = boot.For(c, &m, "go.ipxe")
		})
		return a.Script(nil)
	}
	if text, err := script(); text == "" {
		t.Fatalf("no script before the conflict: %v", err)
	}
	r.configure(installSite + "]\nreservations: [{hardware: \"02:67:00:00:01:09\", address: 10.67.2.1}")
	r.table(installHead + installWeb + strings.Replace(installKept, "01:02", "zz", 1))
	if text, err := script(); text != "" || !strings.Contains(fmt.Sprint(err), "configuration file") {
		t.Errorf("got %q, %v; want a refusal that names the file", text, err)
	}
	got := strings.Join(r.status().GetProblems(), "\n")
	if !strings.Contains(got, "10.67.2.2 gets no boot script") || !strings.Contains(got, "10.67.2.1 keeps its") {
		t.Errorf("got the problems\n%s\nwant one withheld script, and one reservation that cannot be changed", got)
	}
}

// The first table after a restore confirms the labels, even if it changes nothing.
func TestSource_TableConfirmsRestoredLabels(t *testing.T) {
	r := newSourceRig(t, installSite)
	r.table(installHead + installWeb + installKept)
	r.Restore()
	r.Apply(storage.NoteSource{Name: "a", Failed: true})
	if script, _ := r.machine("10.67.2.1"); script != "" {
		t.Errorf("before a table: got the script %q", script)
	}
	r.table(installHead + installWeb + installKept)
	if script, _ := r.machine("10.67.2.1"); script == "" {
		t.Error("after a table: got no script")
	}
}
