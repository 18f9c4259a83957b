package server

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"port67/internal/fifomap"
	"port67/internal/ratelog"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/rarp"
	"port67/storage"
)

// byRARP is the Kind of all RARP exchanges.
var byRARP = dhcp.Kind{Family: dhcp.RARP}

const (
	// devicesMax is the maximum number of devices to remember. Only devices with reservations are entered, so
	// exceeding it does no harm.
	devicesMax = 4096
	// misplacedMax is the maximum number of misplaced devices that are remembered as already logged.
	misplacedMax = 1024
)

// RARPFrame is one frame that a listener received. Octets begins with the Ethernet header, and is only valid
// during the call it is passed to.
type RARPFrame struct {
	Octets  []byte
	Ingress dhcp.Ingress // without Src and Dst
	Own     rarp.MAC     // of the interface
	Heard   time.Time    // as in Datagram
}

// SenderRARP transmits a frame on the interface with index ifIndex.
type SenderRARP interface {
	SendRARP(ctx context.Context, ifIndex int, frame []byte) error
}

// RARPOptions configures a RARP. All fields are required.
type RARPOptions struct {
	Self       storage.NodeID
	Cluster    string // ID of the cluster; an input of dhcp.ExchangeOf
	Reader     Reader
	Timekeeper Timekeeper
	Notifier   Notifier
	Sender     SenderRARP
	Observer   EndObserver
	Clock      Clock
	Logger     *slog.Logger
}

// RARP answers devices that ask for their address over RARP (RFC 903). It commits nothing and asks no other
// node, because the addresses come from the configuration (design/dhcpv4.md#rarp). Its methods may be called
// from any number of goroutines.
type RARP struct {
	o        RARPOptions
	warnings ratelog.Limiter

	mu        sync.Mutex
	memory    *rarp.Memory
	misplaced *fifomap.Map[misplacedDevice, struct{}] // devices that were already logged
}

// misplacedDevice is a device that sent a request on a link to which its reserved address does not belong.
type misplacedDevice struct {
	device rarp.MAC
	addr   netip.Addr
}

// NewRARP returns a RARP that uses the ports in o.
func NewRARP(o RARPOptions) *RARP {
	return &RARP{
		o: o, memory: rarp.NewMemory(devicesMax),
		misplaced: fifomap.NewMap[misplacedDevice, struct{}](misplacedMax),
	}
}

// Serve handles one frame, sends the reply and returns the outcome. It also reports the outcome to the
// observer and the debug log. It keeps no reference to in.Octets.
func (r *RARP) Serve(ctx context.Context, in RARPFrame) outcome.Outcome {
	x := exchangeByRARP{in: &in, began: r.o.Clock.Now()}
	x.outcome = r.exchange(ctx, &x)
	r.ended(&x)
	return x.outcome
}

// exchangeByRARP holds the state of one RARP exchange.
type exchangeByRARP struct {
	in       *RARPFrame
	began    time.Time
	frame    rarp.Frame
	decision rarp.Decision
	heard    rarp.RequestVerdict
	outcome  outcome.Outcome
	err      error // why the reply could not be sent
}

func (r *RARP) exchange(ctx context.Context, x *exchangeByRARP) outcome.Outcome {
	var ok bool
	if x.frame, ok = rarp.Parse(x.in.Octets); !ok {
		return outcome.Malformed
	}
	if age := x.began.Sub(x.in.Heard); age < 0 || age > ageMax {
		return outcome.TooOld
	}
	self := rarp.NodeFacts{Node: r.o.Self, InTouch: r.o.Timekeeper.InTouch()}
	r.o.Reader.Read(func(v storage.View) {
		x.decision = rarp.Decide(v, &x.frame, &x.in.Ingress, self)
	})
	if x.decision.Why != 0 {
		return x.decision.Why
	}
	device := r.name(x)
	r.mu.Lock()
	x.heard = r.memory.Hear(device.Client, x.decision.Ahead, millis(x.began))
	r.mu.Unlock()
	if x.heard.Why != 0 {
		return x.heard.Why
	}
	reply := x.decision.Reply(&x.frame, x.in.Own)
	if x.err = r.o.Sender.SendRARP(ctx, x.in.Ingress.IfIndex, reply.Encode()); x.err != nil {
		return outcome.SendFailed
	}
	r.o.Notifier.Handled(device, netip.Addr{})
	return outcome.AnsweredByRARP
}

// name returns the Exchange by which the nodes identify the device.
func (r *RARP) name(x *exchangeByRARP) dhcp.Exchange {
	return dhcp.ExchangeOf(r.o.Cluster, x.decision.Key, byRARP, 0, netip.IPv4Unspecified())
}

// HandledBy records that another node has answered x, and reports whether x is a RARP exchange.
func (r *RARP) HandledBy(x dhcp.Exchange) bool {
	if x.Kind.Family != dhcp.RARP {
		return false
	}
	now := millis(r.o.Clock.Now())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.memory.AnsweredElsewhere(x.Client, now)
	return true
}

// Wanted reports whether the configuration has a reservation with RARP enabled.
func (r *RARP) Wanted() (wanted bool) {
	r.o.Reader.Read(func(v storage.View) { wanted = v.Config() != nil && v.Config().HasRARP() })
	return wanted
}

// ended reports the outcome of an exchange to the observer, and logs it at debug level with the time since
// the device's previous request. It warns periodically about outcomes that need an operator's attention, and
// once about each misplaced device.
func (r *RARP) ended(x *exchangeByRARP) {
	now := r.o.Clock.Now()
	r.o.Observer.Ended(byRARP, x.outcome, now.Sub(x.began))
	level := slog.LevelDebug
	switch {
	case x.outcome == outcome.ReservedElsewhere && r.isNews(misplacedDevice{x.frame.THA, x.decision.Reserved}):
		level = slog.LevelWarn
	case x.outcome.NeedsAttention():
		c := ratelog.Cause{Trouble: x.outcome.String(), Place: x.in.Ingress.Interface}
		if _, due := r.warnings.Due(c, now); due {
			level = slog.LevelWarn
		}
	}
	ctx := context.Background()
	if !r.o.Logger.Enabled(ctx, level) {
		return
	}
	attrs := []slog.Attr{
		slog.String("outcome", x.outcome.String()), slog.String("type", "rarp"),
		slog.String("client", x.decision.Key.String()), slog.String("interface", x.in.Ingress.Interface),
		slog.Duration("took", now.Sub(x.began)),
	}
	if x.decision.Addr.IsValid() {
		attrs = append(attrs, slog.String("address", x.decision.Addr.String()))
	}
	if x.decision.Reserved.IsValid() {
		attrs = append(attrs, slog.String("reserved", x.decision.Reserved.String()))
	}
	if x.heard.Known {
		attrs = append(attrs, slog.Duration("heard_before", time.Duration(x.heard.Before)*time.Millisecond))
	}
	if x.err != nil {
		attrs = append(attrs, slog.String("error", x.err.Error()))
	}
	r.o.Logger.LogAttrs(ctx, level, "exchange", attrs...)
}

// isNews reports whether m has not been logged yet, and marks it as logged.
func (r *RARP) isNews(m misplacedDevice) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, known := r.misplaced.Get(m)
	if !known {
		r.misplaced.Put(m, struct{}{})
	}
	return !known
}

func millis(t time.Time) rarp.Millis { return rarp.Millis(t.UnixMilli()) }
