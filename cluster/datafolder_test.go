package cluster

import (
	"os"
	"testing"
)

func TestStatus_NamesAMovedDataFolderUntilItIsBack(t *testing.T) {
	m := found(t)
	m.mustPropose(bind(1))
	aside := t.TempDir() + "/aside"
	if err := os.Rename(m.dir, aside); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the status names the folder", func() bool { return m.Status().LostFolder == m.dir })
	m.mustPropose(bind(2))
	if err := os.Rename(aside, m.dir); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the status names no folder", func() bool { return m.Status().LostFolder == "" })
	m.restart()
	m.wantLeases(1, 3)
}
