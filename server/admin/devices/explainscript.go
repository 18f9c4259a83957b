package devices

import (
	adminv1 "port67/proto/admin/v1"
	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
)

// addScript adds the boot script that the client m would get, if the request names one. m is nil if the
// client would get no reply.
func (s *Explanations) addScript(resp *adminv1.ExplainResponse, file string, m *config.Machine) {
	if file == "" {
		return
	}
	if m == nil || !m.Address.IsValid() {
		resp.ScriptRefusal = "the client would get no address"
		return
	}
	var a boot.Answer
	s.Cluster.Read(func(v storage.View) {
		name := boot.ScriptName(v.Config(), "", config.BootFileName(file))
		a = boot.For(v.Config(), m, name, v.Nodes()...)
	})
	script, err := a.Script(nil)
	resp.Script = script
	if err != nil {
		resp.ScriptRefusal = err.Error()
	} else if a.Order == nil {
		resp.ScriptRefusal = "boot-scripts has no script of that name, so the node would look in boot.folder"
	}
}
