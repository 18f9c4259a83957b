package receiver

import (
	"bytes"
	"slices"
	"strings"
)

const (
	keysMax   = 256
	alarmsMax = 256
	textMax   = 1024
)

// Table is all receivers of the configuration, and the keys. Its slices are never changed in place, so that a
// copy stays as it is. The zero Table is empty.
type Table struct {
	Receivers []Receiver // by name
	Keys      []Key      // by receiver; also of those that are not in the configuration now
}

// Empty says whether there is nothing in t.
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

// Follow makes t have the receivers of a new configuration. Those that are new are told what happens after
// start. Of those in moved, which are somewhere else now, it is forgotten what was wrong with them.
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

// Restart has all receivers told what happens after start: the log is another one. What they were told before
// they are not told again.
func (t *Table) Restart(start Place) {
	t.Receivers = slices.Clone(t.Receivers)
	for i := range t.Receivers {
		start.Alarms = t.Receivers[i].Place.Alarms
		t.Receivers[i].Place = start
	}
}

// Note sets what is known of a receiver. Nothing changes if it is gone, or was told more already: a leader of
// before may note late.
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

func short(s string) string { return strings.ToValidUTF8(s[:min(len(s), textMax)], "") }

// Resume has a receiver that wanted no more events told what happened since. It returns false if there is no
// such receiver.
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

// PutKey sets what k says; what it leaves out stays as it is. It returns why not, or nothing.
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

// DeleteKey forgets the key of a receiver. To delete it twice is to delete it once.
func (t *Table) DeleteKey(name string) {
	if i, there := t.findKey(name); there {
		t.Keys = slices.Delete(slices.Clone(t.Keys), i, i+1)
	}
}
