package migrate

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/internal/feature"
	"port67/ops/importer"
)

// fitLevel removes the converted options that the cluster does not accept until its upgrade is finalized, and
// reports them with the verdict. It asks the cluster only if a lower level would matter.
func (k *importJob) fitLevel(inv *invocation.Invocation, c *cobra.Command, v importer.Verdict) error {
	if needed, _ := k.made.Level(); needed < feature.SiteOptions {
		return nil
	}
	st, err := inv.Status(c)
	if err != nil || st.GetLevel() >= feature.SiteOptions {
		return err
	}
	if waiting := k.made.WriteForLevel11(); len(waiting) > 0 {
		why := fmt.Sprintf("these options need feature level %d, so they are left out: %s", feature.SiteOptions,
			strings.Join(waiting, ", "))
		k.report.Say(importer.Place{File: k.config}, v, why, "finalize the upgrade, then repeat the command")
	}
	return nil
}
