package main

import (
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"go.opentelemetry.io/otel"
	"google.golang.org/grpc/grpclog"

	"port67/cmd/port67d/node"
)

// startLog puts a queue in front of the command's standard error, and returns a logger that writes to the
// queue. So do the libraries of the process from then on. execute flushes the queue.
func startLog(cmd *cobra.Command, s node.Settings) (*slog.Logger, *node.LogQueue) {
	out := cmd.ErrOrStderr()
	queue := node.NewLogQueue(out, newHandler(s, out))
	cmd.Root().SetErr(queue)
	log := slog.New(newHandler(s, queue))
	// net/http and OpenTelemetry report errors through package log.
	slog.SetLogLoggerLevel(slog.LevelWarn)
	slog.SetDefault(log)
	otel.SetLogger(logr.FromSlogHandler(log.Handler()))
	grpclog.SetLoggerV2(grpcLogger(queue))
	return log, queue
}

func newHandler(s node.Settings, w io.Writer) slog.Handler {
	options := &slog.HandlerOptions{Level: s.LogLevel}
	if s.LogJSON {
		return slog.NewJSONHandler(w, options)
	}
	return slog.NewTextHandler(w, options)
}

// grpcLogger returns a logger that writes to w the lines that gRPC would write to standard error.
func grpcLogger(w io.Writer) grpclog.LoggerV2 {
	verbosity, _ := strconv.Atoi(os.Getenv("GRPC_GO_LOG_VERBOSITY_LEVEL")) // The default is 0.
	switch strings.ToLower(os.Getenv("GRPC_GO_LOG_SEVERITY_LEVEL")) {
	case "info":
		return grpclog.NewLoggerV2WithVerbosity(w, io.Discard, io.Discard, verbosity)
	case "warning":
		return grpclog.NewLoggerV2WithVerbosity(io.Discard, w, io.Discard, verbosity)
	}
	return grpclog.NewLoggerV2WithVerbosity(io.Discard, io.Discard, w, verbosity)
}
