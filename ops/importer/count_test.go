package importer_test

import (
	"testing"

	"port67/ops/importer"
)

func at(line int) importer.Place {
	return importer.Place{File: "f", Line: line, Column: 1, Element: "x"}
}

// TestReport_Heading checks that each element is counted once, however many parts it was converted to, and
// that Join merges the counts of two reports.
func TestReport_Heading(t *testing.T) {
	var mine, kea importer.Report
	kea.Had(importer.Subnet, at(1), true)
	for line := range 1200 {
		kea.Had(importer.Reservation, at(line+10), true)
	}
	kea.Had(importer.Range, at(2), false)
	kea.Had(importer.Range, at(2), true) // The second part of a range that an exclusion has split.
	kea.Had(importer.Range, importer.Place{}, true)
	mine.Lose(importer.Range, at(3), "lies nowhere", "")
	joined := mine.Join(&kea, "dnsmasq", nil)
	want := "imported: 1 of 1 subnet, 1 of 2 ranges, 1,200 of 1,200 reservations"
	if got := joined.Heading(); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := joined.WhyLost(importer.Range), "f:3:1: lies nowhere"; got != want {
		t.Errorf("why: %q, want %q", got, want)
	}
	if got := new(importer.Report).Heading(); got != "" {
		t.Errorf("empty report: %q", got)
	}
}

// TestReport_Groups checks that entries that differ only in addresses or names form one group.
func TestReport_Groups(t *testing.T) {
	var r importer.Report
	r.Say(at(1), importer.Omitted, "is computed", "write it")
	r.Say(at(2), importer.Omitted, "10.67.0.1 lies in no subnet", "")
	r.Say(at(3), importer.Changed, "converted to a", "")
	r.Say(at(4), importer.Omitted, "10.67.0.2 lies in no subnet", "")
	groups := r.Groups(importer.Omitted)
	if len(groups) != 2 || len(groups[0].Entries) != 2 || groups[0].Reason != "… lies in no subnet" ||
		groups[1].Reason != "is computed: write it" {
		t.Errorf("%+v", groups)
	}
}
