package migrate

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/internal/feature"
	"port67/ops/importer"
)

// clusterLevel returns the feature level that the converted configuration must fit. It asks the cluster only
// if a lower level would matter.
func (k *importJob) clusterLevel(inv *invocation.Invocation, c *cobra.Command) (uint32, error) {
	needed, _ := k.made.Level()
	if needed < feature.GUIDs && len(k.made.UninheritedAt(feature.VendorSubOptions-1)) == 0 {
		return feature.Latest, nil
	}
	st, err := inv.Status(c)
	return st.GetLevel(), err
}

// fitSiteOptions removes the converted options that a cluster at that level does not accept, and reports them
// with the verdict.
func (k *importJob) fitSiteOptions(level uint32, v importer.Verdict) {
	if level >= feature.SiteOptions {
		return
	}
	if waiting := k.made.WriteForLevel11(); len(waiting) > 0 {
		why := fmt.Sprintf("these options need feature level %d, so they are left out: %s", feature.SiteOptions,
			strings.Join(waiting, ", "))
		k.report.Say(importer.Place{File: k.config}, v, why, "finalize the upgrade, then repeat the command")
	}
}

// fitLevel rewrites the converted configuration for a cluster whose upgrade is not finalized, because nobody
// can write the generated files differently.
func (j *syncJob) fitLevel(level uint32) {
	j.fitSiteOptions(level, importer.Changed)
	if level >= feature.GUIDs {
		return
	}
	if waiting := j.made.WriteForLevel10(); waiting > 0 {
		j.report.Say(importer.Place{File: j.config}, importer.Changed,
			fmt.Sprintf("IPv6 reservations cannot name a GUID below feature level %d, so %d of them lack their GUIDs",
				feature.GUIDs, waiting), "finalize the upgrade")
	}
}
