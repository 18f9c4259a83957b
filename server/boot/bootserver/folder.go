package bootserver

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

const (
	// surveyWait is the time for which Folder waits for a survey. Other nodes wait 5 s for the answer.
	surveyWait = 2 * time.Second
	// recent is the time for which a finished survey and a refused client are reported.
	recent = 15 * time.Minute
	// troubleNames is the number of files that Trouble names.
	troubleNames = 3
)

var errEmpty = errors.New("empty")

// folder holds what a Server remembers about boot.folder.
type folder struct {
	secrets  secrets
	listings listings
	unserved atomic.Pointer[unserved]

	mu       sync.Mutex
	running  *survey // nil if none runs
	finished *survey // nil before the first has ended
}

// unserved is a request that boot-all-subnets would have admitted.
type unserved struct {
	boot.Request
	at time.Time
}

// noteUnserved remembers q for Folder, because a client without a lease leaves no other record.
func (f *folder) noteUnserved(q boot.Request, a boot.Answer) {
	if errors.Is(a.Refusal, boot.ErrNotServed) {
		f.unserved.Store(&unserved{q, time.Now()})
	}
}

// findTrouble returns why machines cannot boot from this node, and the remedy. Both are empty if the node has
// the files that the configuration names.
func (s *Server) findTrouble() (trouble, remedy string) {
	c := s.config()
	if c == nil {
		return "", ""
	}
	if s.opt.Folder == "" && c.Boots {
		return "the configuration sends machines to this node for their boot files, but the node serves none",
			"set boot.folder in the node file, and restart the node"
	}
	return s.lacking(s.filesAmong(c, c.BootFiles))
}

// config returns the configuration. It returns nil if there is none, and on a witness, which serves no files.
func (s *Server) config() (c *config.Compiled) {
	if !s.opt.Witness {
		s.opt.Read(func(v storage.View) { c = v.Config() })
	}
	return c
}

// filesAmong returns the names that mean neither a script nor a folder. A script may name the folder of its
// files.
func (s *Server) filesAmong(c *config.Compiled, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		if c.Script(boot.ScriptName(c, s.opt.Folder, name)) != nil {
			return true
		} else if s.opt.Folder == "" || c.IsBootFile(name) {
			return false
		}
		f, err := s.find(name, s.folder.secrets.current(s.opt.Secrets))
		return err == nil && f.Close() == nil && f.opened.IsDir()
	})
}

// lacking is findTrouble for the files with these names.
func (s *Server) lacking(names []string) (trouble, remedy string) {
	var lacks []string
	for _, name := range names {
		if err := s.try(name); err != nil {
			lacks = append(lacks, name+" ("+err.Error()+")")
		}
	}
	if len(lacks) == 0 {
		return "", ""
	}
	if len(lacks) > troubleNames {
		lacks = append(lacks[:troubleNames], fmt.Sprintf("and %d more", len(lacks)-troubleNames))
	}
	return "the configuration names boot files that the node cannot serve: " + strings.Join(lacks, ", "),
		s.copyRemedy()
}

func (s *Server) copyRemedy() string {
	return "copy the files to " + s.opt.Folder + ", and make them readable for everybody; boot.folder must be " +
		"outside the data folder"
}

// try returns why a machine cannot boot from a file of the configuration.
func (s *Server) try(name string) error {
	f, size, err := s.open(name)
	if err != nil {
		return err
	}
	if _ = f.Close(); size == 0 { // The remains of a failed copy. Other files may be empty.
		return errEmpty
	}
	return nil
}

// wanted returns the files that the configuration tells clients to fetch from this node, in whatever way,
// and those of them that findTrouble checks.
func (s *Server) wanted() (all, alarming []string) {
	c := s.config()
	if c == nil {
		return nil, nil
	}
	var book *reservation.Book
	s.opt.Read(func(v storage.View) { book = v.Reservations().Copy() })
	own, _ := net.InterfaceAddrs() // After an error, only the service addresses count.
	return s.filesAmong(c, c.BootFilesAt(func(a netip.Addr) bool {
		return c.IsSharedIdentifier(a) || slices.ContainsFunc(own, func(o net.Addr) bool {
			n, ok := o.(*net.IPNet)
			return ok && n.IP.Equal(a.AsSlice())
		})
	}, book.All(0))), c.BootFiles
}

// hasOtherServer reports whether a program on this machine has the port of TFTP.
func hasOtherServer() bool {
	four, _ := os.ReadFile("/proc/net/udp") // Without these files, no server is known.
	six, _ := os.ReadFile("/proc/net/udp6")
	return bytes.Contains(append(four, six...), fmt.Appendf(nil, ":%04X 00000000", tftpPort))
}

// lackingMax is the maximum number of files that a node without a folder names.
const lackingMax = 4096

// Folder describes the files of this node. It returns nil if the node neither has nor needs a folder.
func (s *Server) Folder() *adminv1.BootFolder {
	out := &adminv1.BootFolder{}
	if s.opt.Folder != "" {
		out = s.surveyed(surveyWait)
	} else if trouble, _ := s.check(); trouble == "" {
		names, _ := s.wanted()
		if len(names) == 0 || hasOtherServer() {
			return nil
		}
		out.Lacking = []*adminv1.BootRefusal{{
			Reason: "this machine has no TFTP server", Files: names[:min(len(names), lackingMax)],
			Remedy: "set boot.folder in the node file and restart the node, or name another host in next-server",
		}}
	}
	out.Path = s.opt.Folder
	out.Trouble, out.Remedy = s.Trouble()
	if u := s.folder.unserved.Load(); u != nil && time.Since(u.at) < recent &&
		errors.Is(s.decide(u.Request).Refusal, boot.ErrNotServed) {
		out.UnservedClient = u.From.String()
	}
	return out
}

// surveyed starts a survey, unless one runs. If the survey takes longer than wait, it continues, and the
// result is that of a recent survey, or else the part that is known.
func (s *Server) surveyed(wait time.Duration) *adminv1.BootFolder {
	f := &s.folder
	f.mu.Lock()
	if f.running == nil {
		f.running = newSurvey(s, f.finished)
		go func(v *survey) {
			v.run()
			f.mu.Lock()
			defer f.mu.Unlock()
			f.running, f.finished = nil, v
			close(v.done)
		}(f.running)
	}
	v := f.running
	f.mu.Unlock()
	select {
	case <-v.done:
	case <-time.After(wait):
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	// A survey that has listed the folder and still reads files has found changes, so older results are wrong.
	// So are those for another configuration.
	if last, conf := f.finished, v.conf.Load(); last != nil && time.Since(last.began) < recent &&
		!v.listed.Load() && (conf == nil || conf == last.conf.Load()) {
		v = last
	}
	out := proto.CloneOf(v.result.Load())
	out.CheckAge = durationpb.New(time.Since(v.began))
	return out
}
