// Package logcodec encodes and decodes entries of the log, and commands and results that nodes send to each
// other.
//
// Begin with logcodec.go, which has the envelope and the errors. encodecommand.go and decodecommand.go have
// one case for each command in proto/raftlog/v1. encode.go and decode.go have the parts of commands.
//
// This package is a codec.
package logcodec
