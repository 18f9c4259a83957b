package explain

import (
	"strings"

	"port67/storage/config"
	"port67/storage/option/opt4"
)

// bootFields returns the header fields for network boot, and where they come from.
func (x *Explanation) bootFields() (out []Line) {
	m, e := &x.Trace.Message, x.Trace.Effective
	if x.Payload == nil || e == nil {
		return nil
	}
	levels := x.levels()
	if m.SIAddr.IsValid() && !m.SIAddr.IsUnspecified() {
		from := "this node's address, because a BOOTP client needs a server and next-server names none"
		if m.SIAddr == e.NextServer {
			from = config.Origin(levels, setsNextServer)
		}
		out = append(out, Line{"siaddr", m.SIAddr.String() + " (" + from + ")"})
	}
	if m.SName != "" {
		from := config.Origin(levels, func(s *config.Settings) bool { return s.ServerName != "" })
		out = append(out, Line{"sname", m.SName + " (" + from + ")"})
	}
	if m.File != "" {
		out = append(out, Line{"file", m.File + " (" + x.fileFrom(levels) + ")"})
	}
	return append(out, omissionLines(e.Skipped, x.Trace.Unwithheld != nil)...)
}

// fileFrom returns the origin of the field file. The sources are in the order in which dhcp4 prefers them.
func (x *Explanation) fileFrom(levels []config.Level) string {
	e := x.Trace.Effective
	if _, mapped := e.BOOTP.Path(string(x.Query.File)); mapped && x.Query.Type == 0 {
		return "bootp.files in " +
			config.Origin(levels, func(s *config.Settings) bool { return len(s.BOOTP.Files) > 0 })
	}
	if e.BootFile != "" {
		return config.Origin(levels, func(s *config.Settings) bool { return s.BootFile != "" })
	}
	if file, _ := e.Option(opt4.BootFile); string(file) == x.Trace.Message.File {
		return "option boot-file-name in " +
			strings.Join(config.OptionOrigins(levels, opt4.BootFile, x.Trace.Decision.Classes), ", ")
	}
	return "copied from the message"
}

func setsNextServer(s *config.Settings) bool { return s.NextNode || s.NextServer.IsValid() }
