package main

import (
	"fmt"
	"io"
	"os"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

// checkKea checks whether a Kea configuration can be imported, and prints what would be changed or left out.
func checkKea(w io.Writer, file string) error {
	src, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	in, err := kea.Import(file, src, os.ReadFile, classify.Accept)
	if err != nil {
		return err
	}
	if _, err := configfile.Encode(in.Config); err != nil {
		return fmt.Errorf("%s: cannot be imported: %w", file, err)
	}
	fmt.Fprint(w, in.Report.Text(importer.Changed, importer.Omitted))
	fmt.Fprintf(w, "%s: can be imported with dhcpctl import kea\n", file)
	return nil
}
