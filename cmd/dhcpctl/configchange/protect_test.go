package configchange

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
)

func TestConfirmDiff_DisabledReservationsAreNoChangeByOthers(t *testing.T) {
	diff := &adminv1.DiffConfigResponse{
		Overwritten: []*adminv1.Overwritten{{Path: "reservation 10.67.2.5", OutsideFile: true}},
	}
	for _, protect := range []bool{false, true} {
		var printed strings.Builder
		c := &cobra.Command{}
		c.Flags().Bool("protect", protect, "")
		inv := &invocation.Invocation{}
		inv.Err = &printed
		inv.Format = "table"
		err := confirmDiff(inv, c, &adminv1.DiffConfigRequest{Name: "dhcp.yaml"}, diff)
		if (err != nil) != protect {
			t.Errorf("with --protect=%t: got the error %v", protect, err)
		}
		got := fmt.Sprint(&printed, err)
		if strings.Contains(got, "by others") || !strings.Contains(got, "reservations outside the file") {
			t.Errorf("with --protect=%t: got %q, want only the reservations", protect, got)
		}
	}
}
