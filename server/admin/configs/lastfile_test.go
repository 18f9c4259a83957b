package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/configfile"
)

// job is an account that applies files, next to a colleague who edits the configuration.
type job struct {
	t       *testing.T
	cluster *admintest.Cluster
	conn    *grpc.ClientConn
	configs adminv1.ConfigServiceClient
}

func newJob(t *testing.T, level uint32) job {
	t.Helper()
	cluster := admintest.SampleAt(t, level)
	conn := admintest.Connect(t, cluster)
	return job{t, cluster, conn, adminv1.NewConfigServiceClient(conn)}
}

// applies applies a text without any flag, after a dry run and a diff that must reach the same verdict.
func (j job) applies(text string, want codes.Code) *adminv1.ApplyConfigResponse {
	j.t.Helper()
	diff, err := j.configs.DiffConfig(admintest.Deadline(j.t),
		&adminv1.DiffConfigRequest{Source: text, ChangesOnly: true})
	admintest.WantCode(j.t, err, codes.OK)
	listed := diff.GetOverwritten()
	if known := len(listed) > 0 && listed[0].GetByAnotherAccount(); known != (want != codes.OK) {
		j.t.Errorf("the diff lists %v, but the result must be %v", listed, want)
	}
	req := &adminv1.ApplyConfigRequest{Source: text, ValidateOnly: true}
	_, err = j.configs.ApplyConfig(admintest.Deadline(j.t), req)
	admintest.WantCode(j.t, err, want)
	req.ValidateOnly = false
	resp, err := j.configs.ApplyConfig(admintest.Deadline(j.t), req)
	admintest.WantCode(j.t, err, want)
	return resp
}

func (j job) text() string {
	j.t.Helper()
	text, _, _ := configfile.CutHeading(currentText(j.t, j.configs))
	return text
}

// edits appends lines in an edit by the job's own account.
func (j job) edits(lines string) {
	j.t.Helper()
	j.applies(currentText(j.t, j.configs)+lines, codes.OK)
}

// seesChanges lets the colleague make n changes whose result is only a comment.
func (j job) seesChanges(n int) {
	j.t.Helper()
	text := j.text()
	for i := range n {
		next := text + "# all is as before\n"
		if (n-i)%2 == 0 {
			next = text + "rapid-commit: on\n"
		}
		admintest.ApplyAsColleague(j.t, j.cluster, next)
	}
}

func (j job) index() (index uint64) {
	j.cluster.Read(func(v storage.View) { index = v.Index() })
	return index
}

func withLease(text, lease string) string { return strings.Replace(text, "1h", lease, 1) }

func TestApplyConfig_BesideChangesByOthers(t *testing.T) {
	for name, theirs := range map[string]string{
		"an added subnet":      officeFile + "  - prefix: 10.82.0.0/24\n",
		"an added IPv6 subnet": officeFile + "  - prefix: 2001:db8:82::/64\n",
		"a deleted subnet":     strings.Replace(officeFile, "  - prefix: 10.81.0.0/24\n", "", 1),
		"a changed value":      withLease(officeFile, "2h"),
	} {
		for _, later := range []int{0, 40} {
			t.Run(fmt.Sprint(name, " and ", later), func(t *testing.T) {
				j := newJob(t, storage.Level)
				j.applies(officeFile, codes.OK)
				admintest.ApplyAsColleague(t, j.cluster, theirs)
				j.seesChanges(later)
				j.applies(officeFile, codes.FailedPrecondition)
				j.applies(theirs+"  - prefix: 10.83.0.0/24\n", codes.OK)
				j.applies(officeFile, codes.OK)
			})
		}
	}
}

// The job's next commit deletes a subnet of its own. Protection must not take that for another's subnet.
func TestApplyConfig_OwnDeletionAfterFortyChanges(t *testing.T) {
	j := newJob(t, storage.Level)
	file := j.applies(officeFile+admintest.TheirSubnet, codes.OK).GetRevision()
	j.seesChanges(40)
	_, err := j.configs.GetConfig(admintest.Deadline(t), &adminv1.GetConfigRequest{Revision: file})
	admintest.WantCode(t, err, codes.OK) // An import reads the base revision that a diff names.
	admintest.ApplyProtected(t, j.configs, officeFile, codes.OK)
}

func TestApplyConfig_RemembersAFileThatChangesNothing(t *testing.T) {
	j := newJob(t, storage.Level)
	theirs := officeFile + admintest.TheirSubnet
	j.applies(officeFile, codes.OK)
	admintest.ApplyAsColleague(t, j.cluster, theirs)
	before := j.index()
	for range 3 {
		if got := j.applies(theirs, codes.OK); !got.GetUnchanged() || got.GetRevision() != 3 {
			t.Fatalf("got %v, want revision 3 unchanged", got)
		}
	}
	if got := j.index() - before; got != 1 {
		t.Errorf("three unchanged runs wrote %d log entries, want 1", got)
	}
	j.seesChanges(40)
	j.applies(officeFile, codes.OK)
}

func TestApplyConfig_UnknownBaseNeedsProtect(t *testing.T) {
	for name, level := range map[string]uint32{
		"before finalize": feature.LastFiles - 1,
		"the first file":  storage.Level,
	} {
		for _, later := range []int{0, 40} {
			t.Run(fmt.Sprint(name, " and ", later), func(t *testing.T) {
				j := newJob(t, level)
				if level < feature.LastFiles {
					j.applies(officeFile, codes.OK)
				}
				admintest.ApplyAsColleague(t, j.cluster, officeFile+admintest.TheirSubnet)
				j.seesChanges(later)
				admintest.ApplyProtected(t, j.configs, officeFile, codes.FailedPrecondition)
				j.applies(officeFile, codes.OK)
				j.applies(officeFile, codes.OK)
			})
		}
	}
}

func TestApplyConfig_FinalizeProtectsTheActiveFile(t *testing.T) {
	j := newJob(t, feature.LastFiles-1)
	j.applies(officeFile, codes.OK)
	admintest.Raise(t, j.cluster, feature.LastFiles)
	admintest.ApplyAsColleague(t, j.cluster, officeFile+admintest.TheirSubnet)
	j.seesChanges(40)
	j.applies(officeFile, codes.FailedPrecondition)
}

// Without accounts, a person and a job are both root.
func TestApplyConfig_BesideEditsOfTheSameAccount(t *testing.T) {
	const ours = "  - prefix: 10.84.0.0/24\n"
	for _, later := range []int{0, 40} {
		j := newJob(t, storage.Level)
		j.applies(officeFile, codes.OK)
		j.edits(ours)
		j.seesChanges(later)
		j.applies(officeFile, codes.FailedPrecondition)
		admintest.ApplyAsColleague(t, j.cluster, j.text()+admintest.TheirSubnet)
		j.applies(officeFile+ours, codes.FailedPrecondition)
		j.applies(officeFile+admintest.TheirSubnet, codes.FailedPrecondition)
		j.applies(officeFile+ours+admintest.TheirSubnet, codes.OK)
		j.applies(officeFile, codes.OK)
	}
}

func TestApplyConfig_BesideARollbackOfTheSameAccount(t *testing.T) {
	j := newJob(t, storage.Level)
	good := j.applies(officeFile, codes.OK).GetRevision()
	j.applies(withLease(officeFile, "2m"), codes.OK)
	_, err := j.configs.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: good})
	admintest.WantCode(t, err, codes.OK)
	j.applies(withLease(officeFile, "2m"), codes.FailedPrecondition)
	j.applies(withLease(officeFile, "2h"), codes.OK)
}

// The texts are too long to find the revision of each change.
func TestApplyConfig_LargeFileBesideChangesByOthers(t *testing.T) {
	file := officeFile + strings.Repeat("# "+strings.Repeat("long ", 20)+"\n", 6000)
	j := newJob(t, storage.Level)
	j.applies(file, codes.OK)
	admintest.ApplyAsColleague(t, j.cluster, withLease(file, "2h"))
	j.seesChanges(3)
	j.applies(file, codes.FailedPrecondition)
	j.applies(withLease(file, "3h"), codes.OK)
}

func TestApplyConfig_UnrelatedFileUndoesNoChangeByOthers(t *testing.T) {
	j := newJob(t, storage.Level)
	j.applies(officeFile, codes.OK)
	admintest.ApplyAsColleague(t, j.cluster, officeFile+"rapid-commit: on\n")
	j.applies("subnets: [{prefix: 10.80.0.0/24}, {prefix: 10.81.0.0/24}]\n", codes.FailedPrecondition)
}

func TestApplyConfig_ConfirmationAndRollbackUndoChangesByOthers(t *testing.T) {
	j := newJob(t, storage.Level)
	file := j.applies(officeFile, codes.OK).GetRevision()
	admintest.ApplyAsColleague(t, j.cluster, officeFile+admintest.TheirSubnet)
	_, err := j.configs.RollbackConfig(admintest.Deadline(t), &adminv1.RollbackConfigRequest{Revision: file})
	admintest.WantCode(t, err, codes.OK)
	admintest.ApplyAsColleague(t, j.cluster, officeFile+admintest.TheirSubnet)
	_, err = j.configs.ApplyConfig(admintest.Deadline(t),
		&adminv1.ApplyConfigRequest{Source: officeFile, Overwrite: true})
	admintest.WantCode(t, err, codes.OK)
}
