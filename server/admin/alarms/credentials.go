package alarms

import (
	"crypto/x509"
	"strconv"
	"strings"
	"time"

	"port67/server/admin/localstore"
	"port67/server/diag/checks"
	"port67/storage"
	"port67/storage/access"
)

const (
	// A note about the use of a token has the token's ID after tokenPrefix. For admin.crt, which the state does
	// not know, the time of its expiry follows adminPrefix.
	tokenPrefix = "used token "
	adminPrefix = "used admin.crt "
	// lifetimeMin is the lifetime below which a credential is meant to expire.
	lifetimeMin = 7 * 24 * time.Hour
	// useStep is the precision of a note, so a credential causes one write per day.
	useStep = 24 * time.Hour
	// useMax is the longest time for which one call counts. It covers a monthly job.
	useMax = 31 * 24 * time.Hour
)

// warningTime returns how long before its expiry a credential raises an alarm.
func warningTime(lifetime time.Duration) time.Duration {
	return min(checks.CertificateLeft, lifetime/3)
}

func lifetimeOf(t *access.Token) time.Duration {
	return time.Duration(t.Expires-t.Created) * time.Second
}

// NoteToken records that a caller has used a token, or a certificate of an account, which expires after left.
func (ev *Evaluator) NoteToken(t *access.Token, left time.Duration) {
	if !t.Session {
		ev.noteUse(tokenPrefix+t.ID(), lifetimeOf(t), left)
	}
}

// NoteAdminCertificate records that a caller has used admin.crt.
func (ev *Evaluator) NoteAdminCertificate(cert *x509.Certificate) {
	end := cert.NotAfter
	ev.noteUse(adminPrefix+end.UTC().Format(time.RFC3339), end.Sub(cert.NotBefore), time.Until(end))
}

// noteUse lets a credential count as in use for a third of its lifetime, if its alarm is due by then.
func (ev *Evaluator) noteUse(key string, lifetime, left time.Duration) {
	keep := min(lifetime/3, useMax) + useStep
	if lifetime < lifetimeMin || left > warningTime(lifetime)+keep {
		return
	}
	today := time.Now().Truncate(useStep)
	n := span(key, today, today, keep, localstore.Heavy-1)
	n.Keep = keep.Milliseconds()
	ev.Memory.Add(n)
}

// addCredentials adds the alarms about tokens and client certificates that are in use, and that expire soon
// or have expired recently.
func (ev *Evaluator) addCredentials(alarms raised) {
	for _, t := range ev.usedTokens() {
		if left := ev.TimeLeft(&t); left < warningTime(lifetimeOf(&t)) {
			alarms.add(expiring(credentialName(&t), ev.Deadline(t.Created, t.Expires).AsTime(), left, replacement(&t)))
		}
	}
	for text := range ev.inUse(adminPrefix) {
		end, err := time.Parse(time.RFC3339, text)
		if left := time.Until(end); err == nil && left.Abs() < checks.CertificateLeft {
			alarms.add(expiring("certificate admin.crt", end, left, ""))
		}
	}
}

func credentialName(t *access.Token) string {
	if t.IsCertificate() {
		return "certificate " + t.ID() + " of " + t.Account
	}
	return "token " + t.ID() + " of " + t.Account
}

// replacement returns the advice for a token that expires. The new token gets no higher role.
func replacement(t *access.Token) string {
	next := "a new certificate"
	if !t.IsCertificate() {
		next = "a new token (dhcpctl user token add " + t.Account + " --role " + t.Role.String() + ")"
	}
	if t.Name != "" {
		next = strconv.Quote(t.Name) + " " + next
	}
	return "give the program " + next + ", then run dhcpctl user token revoke " + t.ID()
}

// inUse returns the keys of the notes with a prefix that still count, without the prefix.
func (ev *Evaluator) inUse(prefix string) map[string]bool {
	used := map[string]bool{}
	for _, n := range ev.Memory.List(prefix) {
		if time.Now().UnixMilli() <= n.GetEnd()+n.GetKeep() {
			used[strings.TrimPrefix(n.GetKey(), prefix)] = true
		}
	}
	return used
}

// usedTokens returns the tokens of enabled accounts that are in use.
func (ev *Evaluator) usedTokens() (out []access.Token) {
	used := ev.inUse(tokenPrefix)
	if len(used) == 0 {
		return nil
	}
	var book access.Book
	ev.Cluster.Read(func(v storage.View) { book = v.Accounts() })
	for _, t := range book.Tokens() {
		if a, _ := book.Account(t.Account); used[t.ID()] && !a.Disabled {
			out = append(out, t)
		}
	}
	return out
}

func expiring(subject string, end time.Time, left time.Duration, remedy string) *Alarm {
	text := "is in use, and expires on "
	if left <= 0 {
		text = "is in use, but expired on "
	}
	return credentialExpires.of(subject, &Alarm{
		Subject: subject, Text: text + end.UTC().Format(time.DateOnly), Remedy: remedy,
	})
}
