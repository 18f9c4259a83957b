package clients

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestSchedule_RFC2131_4_4_5(t *testing.T) {
	for _, test := range []struct {
		pacing        Pacing
		lease, uptime time.Duration
		want          string // the seconds of the requests, with a star for a rebind, and of the end
	}{
		{Halving, 960 * time.Second, 0, "480 660 750 810 870* 930* 960"},
		{Halving, 144 * time.Second, 0, "72 132* 144"},
		{Halving, 96 * time.Second, 0, "48 96"},
		{Minutes, 960 * time.Second, 0, "480 660 720 780 840* 900* 960"},
		{Minutes, 160 * time.Second, 70 * time.Second, "50 110* 170"},
		{Minutes, 144 * time.Second, 0, "60 120"},
		{Minutes, 80 * time.Second, 59 * time.Second, "1"},
		{Doubling, 160 * time.Second, 0, "80 90 110 140* 150* 160"},
	} {
		s := test.pacing.Schedule(Timers{test.lease / 2, test.lease / 8 * 7, test.lease}, test.uptime)
		var got strings.Builder
		for _, r := range s.Requests {
			fmt.Fprint(&got, r.At.Seconds())
			if r.Rebinds {
				got.WriteString("*")
			}
			got.WriteString(" ")
		}
		fmt.Fprint(&got, s.GivesUp.Seconds())
		if got.String() != test.want {
			t.Errorf("pacing %d with a lease of %v: got %s, want %s", test.pacing, test.lease, &got, test.want)
		}
	}
}
