package main

import (
	"cmp"
	"fmt"
	"io"

	"port67/internal/readtext"
	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

// checkKea checks whether a Kea configuration can be imported, and prints what would be changed or left out.
func checkKea(w io.Writer, file string) error {
	var files readtext.Set
	defer files.Reset()
	src, err := files.Named(file, readtext.Foreign)
	if err != nil {
		return err
	}
	in, err := kea.Import(file, src, files.Include, classify.Accept)
	if err := cmp.Or(files.Refusal(), err); err != nil {
		return err
	}
	if _, err := configfile.Encode(in.Config); err != nil {
		return fmt.Errorf("%s: cannot be imported: %w", file, err)
	}
	fmt.Fprint(w, in.Report.Text(importer.Changed, importer.Omitted))
	fmt.Fprintf(w, "%s: can be imported with dhcpctl import kea\n", file)
	return nil
}
