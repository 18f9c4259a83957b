package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

const (
	stolen      = "02:67:00:00:66:01"
	stolenClass = "classes:\n  - name: blocked-026700006601\n" +
		"    test: pkt.hardware == '02:67:00:00:66:01'\n    ignore: on\n"
)

// drafts blocks or unblocks a device as the command and the console do.
func (j job) drafts(device string, unblock bool) {
	j.t.Helper()
	draft, err := adminv1.NewDeviceServiceClient(j.conn).DraftDeviceBlock(admintest.Deadline(j.t),
		&adminv1.DraftDeviceBlockRequest{Device: device, Unblock: unblock})
	admintest.WantCode(j.t, err, codes.OK)
	j.applies(draft.GetSource(), codes.OK)
}

func (j job) wantBlocks(want int) {
	j.t.Helper()
	got, err := adminv1.NewDeviceServiceClient(j.conn).ListDeviceBlocks(admintest.Deadline(j.t),
		&adminv1.ListDeviceBlocksRequest{})
	if err != nil || len(got.GetBlocks()) != want {
		j.t.Fatalf("got %v, %v, want %d blocks", got, err, want)
	}
}

func TestApplyConfig_KeepsBlocks(t *testing.T) {
	for _, level := range []uint32{feature.First, feature.LastFiles - 1, storage.Level} {
		j := newJob(t, level)
		j.applies(officeFile, codes.OK)
		j.drafts(stolen, false)
		j.drafts("duid:00030001026700006602", false)
		if got := j.applies(officeFile, codes.OK); !got.GetUnchanged() {
			t.Errorf("level %d: got %v, want the same file to change nothing in\n%s", level, got, j.text())
		}
		admintest.ApplyProtected(t, j.configs, withLease(officeFile, "2h"), codes.OK)
		j.seesChanges(40)
		j.applies(withLease(officeFile, "3h"), codes.OK)
		j.wantBlocks(2)
		if text := j.text(); !strings.HasPrefix(text, withLease(officeFile, "3h")) {
			t.Errorf("level %d: got\n%s\nwant the file with its comment", level, text)
		}
		j.drafts(stolen, true)
		j.applies(officeFile, codes.OK)
		j.wantBlocks(1)
	}
}

func TestApplyConfig_KeepsAPrefixBesideItsCard(t *testing.T) {
	j := newJob(t, storage.Level)
	j.applies(officeFile+stolenClass, codes.OK)
	j.drafts("02:67:00:*", false)
	j.applies(officeFile, codes.OK)
	if text := j.text(); !strings.Contains(text, "startsWith('02:67:00:')") || strings.Contains(text, stolen) {
		t.Errorf("got\n%s\nwant only the block of the prefix", text)
	}
}

func TestApplyConfig_KeepsThousandsOfBlocksAndTheComments(t *testing.T) {
	const blocks = 3000
	const file = officeFile + "classes:\n  # Ours.\n  - {name: ours, test: pkt.relayed}\n"
	var table []byte
	for i := range blocks {
		table = fmt.Appendf(table, "02:68:00:00:%02x:%02x\n", i>>8, i&255)
	}
	j := newJob(t, storage.Level)
	j.applies(file, codes.OK)
	draft, err := adminv1.NewDeviceServiceClient(j.conn).DraftDeviceBlock(admintest.Deadline(t),
		&adminv1.DraftDeviceBlockRequest{Table: table})
	admintest.WantCode(t, err, codes.OK)
	j.applies(draft.GetSource(), codes.OK)
	j.applies(withLease(file, "2h"), codes.OK)
	if text := j.text(); !strings.HasPrefix(text, withLease(file, "2h")) || strings.Count(text, "ignore: on") != blocks {
		t.Errorf("got\n%.500s\nwant the file with its comments, and %d blocks", text, blocks)
	}
}

func TestApplyConfig_FileTakesABlockOver(t *testing.T) {
	for _, level := range []uint32{feature.LastFiles - 1, storage.Level} {
		j := newJob(t, level)
		j.applies(officeFile, codes.OK)
		j.drafts(stolen, false)
		copied := j.text()
		j.applies(copied, codes.OK)
		if got := j.applies(copied, codes.OK); !got.GetUnchanged() {
			t.Errorf("level %d: got %v, want the second run to change nothing", level, got)
		}
		j.drafts("02:67:00:00:66:03", false)
		j.applies(officeFile, codes.OK)
		j.wantBlocks(1)
		j.drafts(stolen, false)
		j.applies(officeFile, codes.OK)
		j.wantBlocks(2)
	}
}

// A copy of the configuration does not bring back a block that a colleague has lifted since.
func TestApplyConfig_BlockThatAColleagueHasLifted(t *testing.T) {
	j := newJob(t, storage.Level)
	j.applies(officeFile, codes.OK)
	j.drafts(stolen, false)
	j.applies(withLease(officeFile, "2h"), codes.OK)
	copied := j.text()
	admintest.ApplyAsColleague(t, j.cluster, withLease(officeFile, "2h"))
	j.wantBlocks(0)
	j.applies(copied, codes.FailedPrecondition)
}

// Release 1.1.0 does not list the blocks of files in a revision.
func TestApplyConfig_BlocksOfAnEarlierRelease(t *testing.T) {
	for mark, want := range map[string]int{"": 1, storage.FileMark: 0} {
		j := newJob(t, feature.LastFiles-1)
		admintest.ApplyAsColleague(t, j.cluster, mark+officeFile+stolenClass)
		j.seesChanges(2)
		j.applies(officeFile, codes.OK)
		j.wantBlocks(want)
	}
}

func TestApplyConfig_BlockInTheFileOfAnotherAccount(t *testing.T) {
	j := newJob(t, storage.Level)
	j.drafts(stolen, false)
	j.applies(officeFile, codes.OK)
	admintest.ApplyAsColleague(t, j.cluster, storage.FileMark+officeFile+stolenClass)
	j.applies(officeFile, codes.FailedPrecondition)
}

func TestRollbackConfig_TakesNoBlockOver(t *testing.T) {
	j := newJob(t, storage.Level)
	j.drafts(stolen, false)
	file := j.applies(officeFile, codes.OK).GetRevision()
	j.applies(withLease(officeFile, "2h"), codes.OK)
	_, err := j.configs.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: file})
	admintest.WantCode(t, err, codes.OK)
	j.applies(withLease(officeFile, "3h"), codes.OK)
	j.wantBlocks(1)
}

func TestApplyConfig_KeepsHundredsOfBlocks(t *testing.T) {
	var blocks strings.Builder
	for n := range 300 {
		fmt.Fprintf(&blocks, "  - {name: blocked-%d, test: \"pkt.hardware == '02:00:00:00:%02x:%02x'\", ignore: on}\n",
			n, n>>8, n&255)
	}
	j := newJob(t, storage.Level)
	admintest.ApplyAsColleague(t, j.cluster, officeFile+"classes:\n"+blocks.String())
	file := officeFile + strings.Repeat("# "+strings.Repeat("long ", 20)+"\n", 600)
	j.applies(file+"classes: [{name: phones, test: 'true'}]\n", codes.OK)
	j.wantBlocks(300)
	if text := j.text(); !strings.HasPrefix(text, file) || !strings.Contains(text, "phones") {
		t.Error("the text has lost its comments or its own class")
	}
}
