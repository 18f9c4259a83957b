package admin

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
)

// resolveCall replaces the names of subnets in a request with their prefixes. The services see only prefixes,
// so a name cannot evade the restriction of an account to subnets.
func (s *Server) resolveCall(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	if err := s.resolveSubnets(ctx, req); err != nil {
		return nil, err
	}
	return next(ctx, req)
}

// resolveStream is resolveCall for streams.
func (s *Server) resolveStream(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo,
	next grpc.StreamHandler,
) error {
	return next(srv, resolvingStream{stream, s})
}

type resolvingStream struct {
	grpc.ServerStream
	server *Server
}

// RecvMsg implements grpc.ServerStream.
func (r resolvingStream) RecvMsg(req any) error {
	if err := r.ServerStream.RecvMsg(req); err != nil {
		return err
	}
	if err := r.server.resolveSubnets(r.Context(), req); err != nil {
		return api.StatusOf(err)
	}
	return nil
}

// subnetName is a field of a request that should contain a prefix, but contains other text.
type subnetName struct {
	path, name string
	set        func(protoreflect.Value)
}

// resolveSubnets replaces the names of subnets in req.
func (s *Server) resolveSubnets(ctx context.Context, req any) error {
	m, ok := req.(proto.Message)
	_, imports := req.(*adminv1.ImportLeasesRequest) // It has thousands of fields, and none names a subnet.
	if !ok || imports {
		return nil
	}
	names := subnetNames(nil, m.ProtoReflect(), "")
	if len(names) == 0 {
		return nil
	}
	var conf *config.Compiled
	if err := s.backend.Read(ctx, isStale(req), func(v storage.View) { conf = v.Config() }); err != nil {
		return err
	}
	var family adminv1.AddressFamily
	if r, ok := req.(interface{ GetFamily() adminv1.AddressFamily }); ok {
		family = r.GetFamily()
	}
	for _, n := range names {
		if n.path == "prefix" { // The REST gateway appends a slash to a name that has none.
			n.name = strings.TrimSuffix(n.name, "/")
		}
		prefix, err := api.SubnetNamed(conf, n.name, family)
		if err != nil {
			return api.ErrField(n.path, "%v", err)
		}
		n.set(protoreflect.ValueOfString(prefix.String()))
	}
	return nil
}

// isStale reports whether a request is answered from this node's copy of the state, without a quorum.
func isStale(req any) bool {
	switch req := req.(type) {
	case *adminv1.GetSubnetUsageRequest, *adminv1.WatchLeasesRequest, *adminv1.WatchEventsRequest:
		return true
	case interface{ GetStale() bool }:
		return req.GetStale()
	}
	return false
}

// subnetNames appends the names of subnets in m and in its parts. path is the place of m in the request.
func subnetNames(to []subnetName, m protoreflect.Message, path string) []subnetName {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if f.IsMap() || f.Message() == nil && !takesSubnet(f) {
			return true
		}
		visit := func(at string, v protoreflect.Value, set func(protoreflect.Value)) {
			if f.Message() != nil {
				to = subnetNames(to, v.Message(), at+".")
			} else if isSubnetName(f, v.String()) {
				to = append(to, subnetName{at, v.String(), set})
			}
		}
		at := path + string(f.Name())
		if !f.IsList() {
			visit(at, v, func(prefix protoreflect.Value) { m.Set(f, prefix) })
			return true
		}
		for i := range v.List().Len() {
			item := at
			if f.Message() != nil {
				item = fmt.Sprintf("%s[%d]", at, i)
			}
			visit(item, v.List().Get(i), func(prefix protoreflect.Value) { v.List().Set(i, prefix) })
		}
		return true
	})
	return to
}

// takesSubnet reports whether a field of a request selects a subnet.
func takesSubnet(f protoreflect.FieldDescriptor) bool {
	switch message := f.ContainingMessage().Name(); f.Name() {
	case "subnet", "subnets":
		return f.Kind() == protoreflect.StringKind && message != "Lease" // An import ignores Lease.subnet.
	case "like":
		return true
	case "prefix":
		return strings.HasSuffix(string(message), "Request") // Reservation.prefix is a delegated prefix.
	}
	return false
}

// isSubnetName reports whether the value of f has no other meaning than the name of a subnet.
func isSubnetName(f protoreflect.FieldDescriptor, value string) bool {
	if value == reservationapi.Global && strings.Contains(string(f.ContainingMessage().Name()), "Reservation") {
		return false
	}
	return api.IsName(value)
}
