package accounts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/auditvalues"
	"port67/server/admin/configs"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
)

// auditVerbs returns the verb for a method, and its participle.
func auditVerbs(method string) (verb, done string) {
	switch method {
	case "CreateReservation", "CreateAccount", "AddAuthority":
		return "add", "added"
	case "CreateAPIToken", "CreateToken", "CreateLoginLink", "CreateBackup":
		return "create", "created"
	case "DeleteReservation", "DeleteAccount", "DeleteLease", "DeleteZoneKey", "DeleteReceiverKey":
		return "delete", "deleted"
	case "PutZoneKey", "PutReceiverKey", "SetPassword":
		return "set", "set"
	case "RevokeAPIToken":
		return "revoke", "revoked"
	case "ReleaseLease":
		return "release", "released"
	case "QuarantineLease":
		return "quarantine", "quarantined"
	case "ClearDeclined":
		return "end the quarantine of", "taken out of quarantine"
	case "Join":
		return "join", "joined"
	case "Rejoin":
		return "rejoin", "rejoined as a new member"
	case "RestartNode":
		return "restart", "told to restart"
	case "RetireAuthority":
		return "retire", "retired"
	case "RenewCertificate":
		return "renew the certificate of", "given a new certificate"
	case "RenewLeases":
		return "renew", "renewed"
	case "ImportLeases", "ImportReservations", "SyncSource":
		return "import", "imported"
	case "DrainNode":
		return "drain", "drained"
	case "UndrainNode":
		return "undrain", "undrained"
	case "RemoveNode":
		return "remove", "removed"
	case "TransferLeadership":
		return "transfer leadership to", "made the leader"
	case "AdvanceTime":
		return "advance", "advanced"
	case "EndRecovery":
		return "end the", "ended"
	case "ConfirmRestore":
		return "confirm", "confirmed"
	case "Restore":
		return "restore", "restored"
	case "FinalizeUpgrade":
		return "raise the", "raised"
	case "RetryNames":
		return "retry", "retried"
	case "ResumeReceiver":
		return "resume", "resumed"
	case "TakeOver":
		return "take over", "took over"
	case "AutomaticTakeOver":
		return "take over", "automatically took over"
	case "ForgetRelay", "ForgetOldNodes", "ForgetSync":
		return "forget", "forgotten"
	case "MuteAlarm":
		return "mute", "muted"
	case "UnmuteAlarm":
		return "unmute", "unmuted"
	case "RollbackConfig":
		return "roll back", "rolled back"
	}
	return "change", "changed"
}

// describeRecord describes an audit record in the words of the configuration's history, as in "lease
// 10.67.1.5 released". changes lists the changes of the record's revision, if the record has created one. The
// subject contains names that users chose, so it is never taken apart: the verb precedes a subject that may
// end in details.
func describeRecord(r *access.Record, changes []string) string {
	_, method, _ := strings.Cut(r.Method, "/")
	verb, done := auditVerbs(method)
	what, details := cmp.Or(r.Subject, "the cluster"), ""
	if len(changes) > 0 {
		details = ": " + strings.Join(changes, "; ")
	}
	switch {
	case method == "SetPassword":
		what = "password of " + what
	case r.Subject == api.SubjectConfig:
		what = "configuration"
	}
	switch {
	case r.Outcome == "begun":
		return "began to " + verb + " " + what
	case r.Outcome != storage.Granted.String():
		return "tried to " + verb + " " + what
	case r.Subject == api.SubjectConfig && method == "RollbackConfig":
		return fmt.Sprintf("revision %d, a rollback%s", r.Revision, details)
	case r.Subject == api.SubjectConfig:
		return fmt.Sprintf("revision %d%s", r.Revision, cmp.Or(details, " applied"))
	}
	if method == "ChangeReservations" && removesOne(r) {
		return what + " deleted"
	}
	switch method {
	case "UpdateReservation", "ChangeReservations", "ImportReservations", "SyncSource", "PauseSource",
		"PutSourceKey", "TakeOver", "AutomaticTakeOver", "MuteAlarm", "ReserveDevices":
		return done + " " + what
	}
	return what + " " + done
}

// Comparing revisions means parsing them, which must not keep an operator from reading the audit log.
// comparedLenMax is the maximum length of a compared text in bytes, and compareTime is the time after which a
// call starts no more comparisons. The next call continues them.
const (
	comparedLenMax = 2 << 20
	compareTime    = 2 * time.Second
)

// revisionChanges caches the descriptions of the stored revisions.
type revisionChanges struct {
	mu    sync.Mutex
	words map[uint64][]string
}

// describer returns a function that converts audit records for the API during one call, with their
// descriptions.
func (s *Service) describer(ctx context.Context) func(*access.Record) *adminv1.AuditRecord {
	var parts []storage.Part
	var current *config.Config
	s.Cluster.Read(func(v storage.View) {
		parts = v.Parts()
		if compiled := v.Config(); compiled != nil {
			current = compiled.Config
		}
	})
	deadline := time.Now().Add(compareTime)
	return func(r *access.Record) *adminv1.AuditRecord {
		out := recordOf(ctx, r)
		if r.Subject == api.SubjectConfig && r.Outcome == storage.Granted.String() {
			out.Changes = s.changes.of(r.Revision, parts, current, deadline)
			if len(out.GetChanges()) == 0 {
				out.Changes = storedChanges(r)
			}
		}
		text := describeRecord(r, out.GetChanges())
		if r.Method == "AccessService/UpdateAccount" {
			for _, o := range readable(ctx, r).Objects {
				text += ": " + o.DescribeFields()
			}
		}
		out.Description = &text
		return out
	}
}

// removesOne reports whether the values of r consist of one removed object.
func removesOne(r *access.Record) bool {
	d := r.Diff.Decode()
	return len(d.Objects) == 1 && d.Omitted == 0 && d.Objects[0].Kind == access.Removed
}

// storedChanges lists the changes of a revision that cannot be compared any more.
func storedChanges(r *access.Record) (words []string) {
	const named = 10
	d := r.Diff.Decode()
	isComment := func(o access.DiffObject) bool { return o.Name == auditvalues.Revision(r.Revision) }
	d.Objects = slices.DeleteFunc(d.Objects, isComment)
	for _, o := range d.Objects[:min(len(d.Objects), named)] {
		words = append(words, o.Describe())
	}
	if rest := len(d.Objects) - len(words) + d.Omitted; rest > 0 {
		words = append(words, fmt.Sprintf("%d more", rest))
	}
	return words
}

// of lists the changes of a revision. It returns nil if the revision is no longer stored, is too large or has
// changed a named part, or if the deadline has passed.
func (c *revisionChanges) of(revision uint64, parts []storage.Part, current *config.Config,
	deadline time.Time,
) []string {
	history := parts[0].History()
	h, stored := configs.RevisionIn(history, revision)
	if !stored || slices.ContainsFunc(parts[1:], func(p storage.Part) bool {
		_, has := configs.RevisionIn(p.History(), revision)
		return has
	}) {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if words, known := c.words[revision]; known || time.Now().After(deadline) {
		return words
	}
	r := &adminv1.Revision{Revision: revision}
	i := slices.IndexFunc(history, func(h storage.Revision) bool { return h.Revision == revision })
	if before := &history[max(i-1, 0)]; max(len(h.Source), len(before.Source)) <= comparedLenMax {
		configs.DescribeChanges([]*adminv1.Revision{r}, parts[0], current)
	}
	words := r.GetChanges()
	if rest := int(r.GetChangeCount()) - len(r.GetChanges()); rest > 0 {
		words = append(words, fmt.Sprintf("%d more", rest))
	}
	if c.words == nil {
		c.words = make(map[uint64][]string)
	}
	maps.DeleteFunc(c.words, func(n uint64, _ []string) bool { return n < history[0].Revision })
	c.words[revision] = words
	return words
}
