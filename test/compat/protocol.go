package main

import (
	"fmt"
	"go/constant"
	"go/types"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// definitions holds, by full name, everything about a field, an enum value or a method that affects the wire
// format or JSON.
type definitions map[string]string

// addPackage adds the protocol files that a generated package contains as constants.
func (d definitions) addPackage(p *types.Package) error {
	for _, name := range p.Scope().Names() {
		c, ok := p.Scope().Lookup(name).(*types.Const)
		if !ok || !strings.HasSuffix(name, "_proto_rawDesc") {
			continue
		}
		var file descriptorpb.FileDescriptorProto
		if err := proto.Unmarshal([]byte(constant.StringVal(c.Val())), &file); err != nil {
			return fmt.Errorf("%s.%s: %w", p.Path(), name, err)
		}
		d.addTypes(file.GetPackage(), file.GetMessageType(), file.GetEnumType())
		for _, s := range file.GetService() {
			for _, m := range s.GetMethod() {
				d[file.GetPackage()+"."+s.GetName()+"."+m.GetName()] = fmt.Sprintf("(%s, stream %t) → (%s, stream %t)",
					m.GetInputType(), m.GetClientStreaming(), m.GetOutputType(), m.GetServerStreaming())
			}
		}
	}
	return nil
}

func (d definitions) addTypes(scope string, messages []*descriptorpb.DescriptorProto,
	enums []*descriptorpb.EnumDescriptorProto,
) {
	for _, e := range enums {
		for _, v := range e.GetValue() {
			d[scope+"."+e.GetName()+"."+v.GetName()] = fmt.Sprint(v.GetNumber())
		}
	}
	for _, m := range messages {
		name := scope + "." + m.GetName()
		for _, f := range m.GetField() {
			oneof := ""
			if f.OneofIndex != nil {
				oneof = ", one of " + m.GetOneofDecl()[f.GetOneofIndex()].GetName()
			}
			d[name+"."+f.GetName()] = fmt.Sprintf("(field %d, %s %s%s, JSON %s%s)",
				f.GetNumber(), f.GetLabel(), f.GetType(), f.GetTypeName(), f.GetJsonName(), oneof)
		}
		d.addTypes(name, m.GetNestedType(), m.GetEnumType())
	}
}
