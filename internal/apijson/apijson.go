// Package apijson writes messages of the admin API as JSON, for scripts and for event receivers. Unlike
// canonical protobuf JSON, it writes 64-bit integers as numbers, so that programs can compare them. It also
// writes zero values, so that every field is present except unset messages. Fields have their proto names.
//
// This package is a codec.
package apijson

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// Append appends m as one line. Maps are omitted, because events have none.
func Append(b []byte, m protoreflect.Message) []byte {
	b = append(b, '{')
	first := true
	descriptors := m.Descriptor().Fields()
	for i := range descriptors.Len() {
		fd := descriptors.Get(i)
		if fd.HasPresence() && !m.Has(fd) || fd.IsMap() {
			continue
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(append(append(b, '"'), fd.Name()...), `":`...)
		if !fd.IsList() {
			b = appendValue(b, fd, m.Get(fd))
			continue
		}
		b = append(b, '[')
		for j, list := 0, m.Get(fd).List(); j < list.Len(); j++ {
			if j > 0 {
				b = append(b, ',')
			}
			b = appendValue(b, fd, list.Get(j))
		}
		b = append(b, ']')
	}
	return append(b, '}')
}

func appendValue(b []byte, fd protoreflect.FieldDescriptor, v protoreflect.Value) []byte {
	switch v := Value(fd, v).(type) {
	case protoreflect.Message:
		return Append(b, v)
	case json.RawMessage:
		return append(b, v...)
	}
	return append(b, `null`...)
}

// Value converts a value to JSON text (json.RawMessage). A message is returned unchanged.
func Value(fd protoreflect.FieldDescriptor, v protoreflect.Value) any {
	plain := Plain(fd, v)
	if m, isMessage := plain.(protoreflect.Message); isMessage {
		return m
	}
	return Scalar(plain)
}

// Plain returns the string, bool or number that stands for a value in JSON. A message is returned unchanged.
func Plain(fd protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch fd.Kind() {
	case protoreflect.MessageKind:
		switch m := v.Message().Interface().(type) {
		case *timestamppb.Timestamp:
			return m.AsTime().Format(time.RFC3339)
		case *durationpb.Duration:
			return strconv.FormatFloat(m.AsDuration().Seconds(), 'f', -1, 64) + "s"
		}
		return v.Message()
	case protoreflect.EnumKind:
		if e := fd.Enum().Values().ByNumber(v.Enum()); e != nil {
			return string(e.Name())
		}
		return int32(v.Enum())
	case protoreflect.BytesKind:
		return base64.StdEncoding.EncodeToString(v.Bytes())
	}
	return v.Interface()
}

// Scalar returns v as JSON text; v is a string, a bool or an integer.
func Scalar(v any) json.RawMessage {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return json.RawMessage(`null`)
	}
	return json.RawMessage(strings.TrimSuffix(b.String(), "\n"))
}
