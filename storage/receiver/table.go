package receiver

import (
	"bytes"
	"slices"
	"strings"

	"port67/internal/humanize"
)

const (
	keysMax   = 256
	alarmsMax = 256
	textMax   = 1024
)

// Table holds all receivers of the configuration, and their keys. Its slices are never changed in place, so a
// copy is not affected by later changes. The zero Table is empty.
type Table struct {
	Receivers []Receiver // sorted by name
	Keys      []Key      // sorted by receiver; includes receivers that are not configured
}

// Empty reports whether t has no receivers and no keys.
func (t *Table) Empty() bool { return len(t.Receivers) == 0 && len(t.Keys) == 0 }

func (t *Table) find(name string) (int, bool) {
	return slices.BinarySearchFunc(t.Receivers, name, func(r Receiver, name string) int {
		return strings.Compare(r.Name, name)
	})
}

func (t *Table) findKey(name string) (int, bool) {
	return slices.BinarySearchFunc(t.Keys, name, func(k Key, name string) int {
		return strings.Compare(k.Receiver, name)
	})
}

// Follow updates t to the receivers of a new configuration. New receivers get the events after start. The
// errors of the receivers in moved are cleared, because their destination has changed.
func (t *Table) Follow(names, moved []string, start Place) {
	list := make([]Receiver, 0, len(names))
	for _, name := range names {
		r := Receiver{Name: name, Place: start}
		if i, there := t.find(name); there {
			r = t.Receivers[i]
		}
		if slices.Contains(moved, name) {
			r.Why, r.Since, r.Stopped = "", 0, false
		}
		list = append(list, r)
	}
	slices.SortFunc(list, func(a, b Receiver) int { return strings.Compare(a.Name, b.Name) })
	t.Receivers = list
}

// Restart moves all receivers to the position start in a new log. Events that were already delivered are not
// sent again.
func (t *Table) Restart(start Place) {
	t.Receivers = slices.Clone(t.Receivers)
	for i := range t.Receivers {
		start.Alarms = t.Receivers[i].Place.Alarms
		t.Receivers[i].Place = start
	}
}

// Note updates the state of a receiver. It does nothing if the receiver was removed or is already further
// ahead, because an update from a former leader may arrive late.
func (t *Table) Note(r Receiver) {
	i, there := t.find(r.Name)
	if !there || r.Place.before(t.Receivers[i].Place) {
		return
	}
	old := &t.Receivers[i]
	r.Lapsed = max(r.Lapsed, old.Lapsed)
	r.Place.Alarms = max(r.Place.Alarms, old.Place.Alarms)
	r.Dropped = max(r.Dropped, old.Dropped)
	r.Why = short(r.Why)
	r.Alarms = slices.Clone(r.Alarms[:min(len(r.Alarms), alarmsMax)])
	for i := range r.Alarms {
		r.Alarms[i] = Alarm{short(r.Alarms[i].Subject), short(r.Alarms[i].Text)}
	}
	t.Receivers = slices.Clone(t.Receivers)
	t.Receivers[i] = r
}

func short(s string) string { return humanize.Truncate(s, textMax) }

// Resume resumes the delivery to a stopped receiver, from the position where it stopped. It returns false if
// there is no such receiver.
func (t *Table) Resume(name string) bool {
	i, there := t.find(name)
	if there {
		t.Receivers = slices.Clone(t.Receivers)
		r := &t.Receivers[i]
		r.Why, r.Since, r.Stopped = "", 0, false
	}
	return there
}

// Key returns the key of a receiver.
func (t *Table) Key(name string) (Key, bool) {
	i, there := t.findKey(name)
	if !there {
		return Key{}, false
	}
	return t.Keys[i], true
}

// PutKey stores the fields that are set in k, and keeps the others. It returns the reason for a refusal, or
// "".
func (t *Table) PutKey(k Key) string {
	if why := k.Wrong(); why != "" {
		return why
	}
	i, there := t.findKey(k.Receiver)
	if !there && len(t.Keys) >= keysMax {
		return "there are too many keys: delete the keys of receivers that no longer exist"
	}
	keys := slices.Clone(t.Keys)
	if !there {
		keys = slices.Insert(keys, i, Key{Receiver: k.Receiver})
	}
	now := &keys[i]
	if len(k.Secrets) > 0 && (len(now.Secrets) == 0 || !bytes.Equal(now.Secrets[0], k.Secrets[0])) {
		now.Secrets = slices.Concat(k.Secrets, now.Secrets)
		now.Secrets = now.Secrets[:min(len(now.Secrets), secretsMax)]
	}
	if k.Authorization != "" {
		now.Authorization = k.Authorization
	}
	if len(k.Authority) > 0 {
		now.Authority = bytes.Clone(k.Authority)
	}
	t.Keys = keys
	return ""
}

// DeleteKey removes the key of a receiver. It is idempotent.
func (t *Table) DeleteKey(name string) {
	if i, there := t.findKey(name); there {
		t.Keys = slices.Delete(slices.Clone(t.Keys), i, i+1)
	}
}
