package devices

import (
	"port67/internal/server/boot"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
)

// addScript adds the boot script that the client m would get, if the request names one. m is nil if the
// client would get no reply.
func addScript(resp *adminv1.ExplainResponse, v storage.View, file string, m *config.Machine) {
	switch c := v.Config(); {
	case file == "":
	case m == nil || !m.Address.IsValid():
		resp.ScriptRefusal = "the client would get no address"
	default:
		name := boot.ScriptName(c, "", config.BootFileName(file))
		a := boot.For(c, m, name, v.Nodes()...)
		if resp.Script = a.Script; a.Refusal != nil {
			resp.ScriptRefusal = a.Refusal.Error()
		} else if c.Script(name) == nil {
			resp.ScriptRefusal = "boot-scripts has no script of that name, so the node would look in boot.folder"
		}
	}
}
