package node

import (
	"log/slog"
	"net/netip"
	"time"

	"port67/cluster/arbiter"
	"port67/server/admin/sso"
)

// Settings holds the local settings of a node: the node file, overridden by environment variables and
// flags. All other settings are replicated.
type Settings struct {
	Name          string
	Room          string // empty: none
	Witness       bool
	Data          string
	Interfaces    []string // empty: all that are up and have an address
	PeerListen    netip.AddrPort
	PeerAdvertise string // host:port
	RoundTrip     time.Duration
	AdminListen   string // empty: socket only
	AdminSocket   string
	AdminGroup    string // empty: root only
	MetricsListen string // empty: off
	BootFolder    string // empty: off
	BootRate      int64  // in bits per second; 0: the default, negative: no limit
	BootBlockSize int    // in octets; 0: by the MTU
	BootOnePort   bool
	KeaListen     string // empty: off
	KeaTLS        bool
	Profiles      bool
	HistorySize   int64       // bytes; 0: off
	LastMessages  int         // number of clients; 0: off
	LeaseLog      string      // folder; empty: none
	LeaseLogSize  int64       // maximum bytes per file
	LeaseLogDays  int         // 0: kept permanently
	Traces        string      // URL of a collector; empty: none
	TracesShare   float64     // fraction of exchanges that is traced
	ReadyFile     string      // empty: none
	SignIn        sso.Options // without an issuer: off
	AllowSlowDisk bool
	LogLevel      slog.Level
	LogJSON       bool
	File          string // the path of the node file; empty: there is none
	Warning       string // a tolerated problem of the node file; empty: none

	AdminNames               []string
	SiteCertificate, SiteKey string // files; empty: none

	ArbiterFolder, ArbiterCommand string // at most one is set
}

// Arbiter returns the arbiter of the node, or nil.
func (s *Settings) Arbiter() arbiter.Arbiter {
	switch {
	case s.ArbiterFolder != "":
		return arbiter.Folder(s.ArbiterFolder)
	case s.ArbiterCommand != "":
		return arbiter.Command(s.ArbiterCommand)
	}
	return nil
}
