package policy

import "testing"

func TestPair_ABadDiskCostsTheVote(t *testing.T) {
	full := func(c *Cluster) { c.Members[1].DiskLow = true }
	slow := func(c *Cluster) { c.Members[1].DiskSlow = true }
	same := func(*Cluster) {}
	for _, test := range []struct {
		name           string
		fault, change  func(*Cluster)
		loses, regains bool
	}{
		{"two good disks", same, same, false, true},
		{"a full disk", full, same, true, false},
		{"a slow disk", slow, same, false, false},
		{"two full disks", full, func(c *Cluster) { c.Members[0].DiskLow = true }, false, true},
		{"two slow disks", slow, func(c *Cluster) { c.Members[0].DiskSlow = true }, false, true},
		{"the leader stops", full, func(c *Cluster) { c.SparesFullDisk = false }, false, true},
		{"the leader is a witness", full, func(c *Cluster) { c.Members[0].Witness = true }, false, true},
		{"the leader serves nobody", full, func(c *Cluster) { c.Members[0].Trouble = "ill" }, false, true},
		{"an old report", full, func(c *Cluster) { c.Members[1].Silent = 1001 }, false, false},
		{"three voters", full, func(c *Cluster) { c.Members = c.Members[:3] }, false, true},
	} {
		c := leads(test.fault)
		c.Members = c.Members[:2]
		c.SparesFullDisk = true
		c.Timing.Promote = 0
		test.change(c)
		loses := c.FullPartner() == "n2"
		c.Members[1].Voter = false
		regains := len(new(Promotions).Observe(c, 1000, 0)) == 1
		if loses != test.loses || regains != test.regains {
			t.Errorf("%s: loses the vote %t, regains it %t, want %t, %t", test.name, loses, regains, test.loses,
				test.regains)
		}
	}
}
