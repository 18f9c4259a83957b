package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/config"
)

// checkBootFolder reports the private files in the folder of a TFTP server that the nodes replace, because
// the nodes refuse them. It reports nothing if the folder is on another host.
func checkBootFolder(in *kea.Imported) {
	if in.BootFolder == nil {
		return
	}
	var private []string
	folder := os.DirFS(in.BootFolder.Text)
	_ = fs.WalkDir(folder, ".", func(name string, _ fs.DirEntry, _ error) error { // The function never fails.
		info, err := fs.Stat(folder, name)
		if name != "." && err == nil && (info.IsDir() && info.Mode()&0o001 == 0 ||
			!info.IsDir() && info.Mode()&0o004 == 0) {
			private = append(private, path.Join(in.BootFolder.Text, name))
		}
		return nil
	})
	if len(private) > 0 {
		in.Report.SayFor(importer.ForBootFiles, in.BootFolder.Place, importer.Omitted,
			fmt.Sprintf("the nodes refuse %s that not everybody can read, such as %s",
				count(uint64(len(private)), "path"), private[0]),
			"let everybody read the files that machines need, and move the others out of the folder")
	}
}

// bootNotes returns sentences on the delivery of boot files, which no DHCP answer shows. c is the rehearsed
// configuration.
func bootNotes(c *config.Config, r *importer.Report) (notes []string) {
	for _, g := range slices.Concat(r.Groups(importer.Omitted), r.Groups(importer.Changed)) {
		if e := g.Entries[0]; e.Concern == importer.ForBootFiles {
			notes = append(notes, fmt.Sprintf("Boot files, as imported from %s:%d: %s.", e.File, e.Line, e.Reason()))
		}
	}
	if compiled, _ := config.Compile(c); compiled != nil && compiled.Boots {
		notes = append(notes, "Machines will load boot files from the nodes, which a rehearsal does not try. "+
			"Before the migration, set boot.folder on each node, and check the files with dhcpctl doctor.")
	}
	return notes
}
