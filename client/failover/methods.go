package failover

import (
	"path"
	"strings"
	"sync"

	adminv1 "port67/proto/admin/v1"
)

// onlyReads reports whether a method changes nothing, so that a call may be repeated at another node.
func onlyReads(method string) bool {
	name := path.Base(method)
	return strings.HasPrefix(name, "Get") || strings.HasPrefix(name, "List")
}

// isEndless reports whether a stream only reads, and lasts until its caller ends it.
func isEndless(method string) bool { return strings.HasPrefix(path.Base(method), "Watch") }

// AboutOneNode returns a value of Options.Stays for one connection of a program. It selects the calls that
// concern the answering node, and those that ask for that node's own copy of the data.
func AboutOneNode() func(method string, req any) bool {
	var currentLists sync.Map // the methods whose latest first page was not stale
	return func(method string, req any) bool {
		switch method {
		case adminv1.ClusterService_ExamineNode_FullMethodName,
			adminv1.ClusterService_GetTraffic_FullMethodName, adminv1.ExplainService_Explain_FullMethodName,
			adminv1.ClusterService_ListForeignServers_FullMethodName,
			adminv1.CaptureService_CaptureMessages_FullMethodName:
			return true
		}
		if get, ok := req.(*adminv1.GetNodeRequest); ok {
			return get.GetNode() == ""
		}
		read, ok := req.(interface{ GetStale() bool })
		if !ok {
			return !strings.HasPrefix(method, "/port67.") // Health checks and reflection describe one server.
		}
		// After a current first page, a caller may ask for the other pages as stale, because its node is current.
		if list, ok := req.(interface{ GetPageToken() string }); ok && list.GetPageToken() != "" {
			_, current := currentLists.Load(method)
			return read.GetStale() && !current
		}
		if read.GetStale() {
			currentLists.Delete(method)
		} else {
			currentLists.Store(method, nil)
		}
		return read.GetStale()
	}
}
