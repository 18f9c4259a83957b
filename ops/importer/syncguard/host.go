package syncguard

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// Host gives an importer the files, folders and names to which a configuration refers.
type Host struct {
	Open   func(name string) ([]byte, error)
	List   func(dir string) ([]string, error)
	Lookup func(name string) ([]netip.Addr, error)
}

// silentLookupsMax is the number of look-ups in a row that may get no answer. Each can take many seconds.
const silentLookupsMax = 3

// Failures holds what a Host could not provide.
type Failures struct {
	Names []string // of files, folders and hosts
	// Resolver is not nil if the resolver has stopped answering. No person can accept that.
	Resolver error

	silent  int // look-ups in a row without an answer
	answers map[string]answer
}

type answer struct {
	addresses []netip.Addr
	err       error
}

// Watch returns a Host that records the failures of h. It looks up each name once.
func (f *Failures) Watch(h Host) Host {
	f.answers = make(map[string]answer)
	return Host{
		Open: func(name string) ([]byte, error) {
			text, err := h.Open(name)
			return text, f.record(name, err)
		},
		List: func(dir string) ([]string, error) {
			names, err := h.List(dir)
			return names, f.record(dir, err)
		},
		Lookup: func(name string) ([]netip.Addr, error) {
			a, known := f.answers[name]
			if !known {
				a = f.lookUp(h, name)
				f.answers[name] = a
			}
			return slices.Clone(a.addresses), a.err
		},
	}
}

func (f *Failures) record(name string, err error) error {
	if err != nil {
		f.Names = append(f.Names, name)
	}
	return err
}

func (f *Failures) lookUp(h Host, name string) answer {
	if f.Resolver != nil {
		return answer{err: f.Resolver}
	}
	addresses, err := h.Lookup(name)
	dns, _ := errors.AsType[*net.DNSError](err)
	if err == nil || dns != nil && dns.IsNotFound {
		f.silent = 0
	} else {
		f.silent++
	}
	if f.silent == silentLookupsMax {
		f.Resolver = fmt.Errorf("the resolver does not answer (%w): repair the resolver of this host", err)
	}
	return answer{addresses, f.record(name, err)}
}
