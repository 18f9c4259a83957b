package cli

import "github.com/spf13/cobra"

// TrustFlags adds the flags that confirm a restore in advance.
func TrustFlags(c *cobra.Command, credentials, labels *bool) {
	c.Flags().BoolVar(credentials, "trust-credentials", false,
		"let the restored passwords and tokens work without a confirmation")
	c.Flags().BoolVar(labels, "trust-labels", false,
		"let scripts and options use the restored labels without a confirmation, as diskless machines need")
}
